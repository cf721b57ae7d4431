package volume

import (
	"context"
	"slices"
	"sync"
	"time"

	"shoal/internal/apierr"
)

// mode is how a lock is held.
type mode int

const (
	using    mode = iota // for a short time, beside readers
	reading              // as the source of a transfer
	filling              // as the target of a transfer
	changing             // to create, activate, set aside or delete
)

func (m mode) conflicts(other mode) bool {
	return m >= filling || other >= filling || m == using && other == using
}

// supersedes reports whether m cancels a transfer instead of waiting for it. The
// transfer's caller may be a former leader that will never disconnect.
func (m mode) supersedes(other mode) bool {
	return m >= filling && (other == reading || other == filling)
}

// locks are named locks. The zero value is ready for use.
type locks struct {
	mu   sync.Mutex
	held []*holder
}

type holder struct {
	mode     mode
	keys     []string
	cancel   context.CancelCauseFunc
	released chan struct{}
}

// acquire takes all keys at once. The returned context ends if the holder is superseded.
func (l *locks) acquire(ctx context.Context, m mode, keys ...string) (context.Context, func(), error) {
	held, cancel := context.WithCancelCause(ctx)
	h := &holder{mode: m, keys: keys, cancel: cancel, released: make(chan struct{})}
	for {
		other := l.try(h)
		if other == nil {
			return held, func() { l.release(h) }, nil
		}
		select {
		case <-other.released:
		case <-ctx.Done():
			cancel(nil)
			return nil, nil, context.Cause(ctx)
		}
	}
}

// acquireIfFree takes keys for changing, unless any of them is held. It supersedes nothing.
func (l *locks) acquireIfFree(keys ...string) (release func(), isFree bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, other := range l.held {
		if slices.ContainsFunc(keys, func(k string) bool { return slices.Contains(other.keys, k) }) {
			return nil, false
		}
	}
	h := &holder{mode: changing, keys: keys, cancel: func(error) {}, released: make(chan struct{})}
	l.held = append(l.held, h)
	return func() { l.release(h) }, true
}

// try returns a holder to wait for, or nil if h now holds its keys.
func (l *locks) try(h *holder) (blocker *holder) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, other := range l.held {
		if !h.mode.conflicts(other.mode) || !slices.ContainsFunc(h.keys, func(k string) bool { return slices.Contains(other.keys, k) }) {
			continue
		}
		if blocker = other; h.mode.supersedes(other.mode) {
			other.cancel(apierr.Unavailable("the transfer was superseded by a newer operation on the volume"))
		}
	}
	if blocker == nil {
		l.held = append(l.held, h)
	}
	return blocker
}

// busy reports whether a transfer is running.
func (l *locks) busy() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.held, func(h *holder) bool { return h.mode != using })
}

func (l *locks) release(h *holder) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = slices.DeleteFunc(l.held, func(other *holder) bool { return other == h })
	h.cancel(nil)
	close(h.released)
}

// probeTime is how long storage may take to respond.
const probeTime = 3 * time.Second

// probes runs calls that may block forever in the kernel, so nothing waits for their
// goroutines. There is at most one for each key.
type probes struct {
	mu      sync.Mutex
	running map[string]*flight
}

type flight struct {
	deadline time.Time
	done     chan struct{}
}

// start runs fn unless a call with that key is running, and returns the running call.
func (p *probes) start(key string, fn func()) (f *flight, started bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f := p.running[key]; f != nil {
		return f, false
	}
	if p.running == nil {
		p.running = map[string]*flight{}
	}
	f = &flight{time.Now().Add(probeTime), make(chan struct{})}
	p.running[key] = f
	go func() {
		fn()
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.running, key)
		close(f.done)
	}()
	return f, true
}

// overdue returns for how long the running call with a key has exceeded its time, or 0.
func (p *probes) overdue(key string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f := p.running[key]; f != nil {
		return max(0, time.Since(f.deadline))
	}
	return 0
}

// probe returns the result of fn, or ErrUnavailable if it or an earlier call hangs.
func probe[T any](ctx context.Context, p *probes, key string, fn func() (T, error)) (T, error) {
	return probeNamed(ctx, p, key, "storage "+key, fn)
}

// probeNamed is probe for storage that users know by another name than its key.
func probeNamed[T any](ctx context.Context, p *probes, key, name string, fn func() (T, error)) (zero T, _ error) {
	var result T
	var err error
	for {
		f, started := p.start(key, func() { result, err = fn() })
		select {
		case <-f.done:
			if started {
				return result, err
			}
		case <-time.After(time.Until(f.deadline)):
			return zero, apierr.Unavailable("%s does not respond", name)
		case <-ctx.Done():
			return zero, context.Cause(ctx)
		}
	}
}
