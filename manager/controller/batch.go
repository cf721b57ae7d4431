package controller

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/containerd/errdefs"
)

// ErrStop is returned by an Apply that succeeded but invalidated the remaining
// items. Batch and Isolate stop and return it.
var ErrStop = errors.New("the remaining items are out of date")

// Apply writes one update for a prefix of items and returns the length of that
// prefix. It may return 0 if it did part of the work for the first item.
type Apply[T any] func(items []T) (done int, err error)

// Isolate calls apply until every item is done. When a call fails or panics, it
// halves the batch until one item remains, reports that item to failed, and
// continues. It returns an error if ctx ends or the store is unavailable.
func Isolate[T any](ctx context.Context, items []T, apply Apply[T], failed func(T, error)) error {
	for size := len(items); len(items) > 0; {
		size = min(size, len(items))
		var done int
		err := recovered(func() (err error) {
			done, err = apply(items[:size])
			return err
		})
		switch {
		case err == nil:
			items, size = items[done:], 2*size
		case interrupted(ctx, err), errors.Is(err, ErrStop):
			return err
		case size > 1:
			size /= 2
		default:
			failed(items[0], err)
			items = items[1:]
		}
	}
	return nil
}

// Batch is Isolate with backoff: it skips the items whose object failed recently.
// The caller must pass them again in later rounds. Outside a Runner or Loop
// nothing would retry them, so Batch returns their errors instead.
func Batch[T any](ctx context.Context, items []T, object func(T) Object, apply Apply[T]) error {
	t := trackerOf(ctx)
	if t == nil {
		var errs []error
		err := Isolate(ctx, items, apply, func(_ T, err error) { errs = append(errs, err) })
		return errors.Join(append(errs, err)...)
	}
	failed := func(item T, err error) { t.failed(object(item), err) }
	if len(t.current()) == 0 {
		return Isolate(ctx, items, apply, failed)
	}
	now := time.Now()
	items = slices.DeleteFunc(slices.Clone(items), func(item T) bool { return t.backingOff(object(item), now) })
	return Isolate(ctx, items, func(batch []T) (int, error) {
		done, err := apply(batch)
		if err == nil || errors.Is(err, ErrStop) {
			for _, item := range batch[:done] {
				t.succeeded(object(item))
			}
		}
		return done, err
	}, failed)
}

// interrupted reports whether err is about the term and not about an object.
func interrupted(ctx context.Context, err error) bool {
	return ctx.Err() != nil || errdefs.IsUnavailable(err)
}

type panicError struct {
	message string
	stack   []byte
}

func (p *panicError) Error() string { return "panic: " + p.message }

// recovered converts a panic to an error. Plans are deterministic, so an object
// that crashed the leader would crash every new leader too.
func recovered(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &panicError{fmt.Sprint(value), debug.Stack()}
		}
	}()
	return f()
}
