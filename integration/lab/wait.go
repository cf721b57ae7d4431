package lab

import (
	"context"
	"fmt"
	"time"
)

// The pause between two checks of a condition outside this process grows with the time
// waited and with the duration of a check. Many checks start a program, and would otherwise
// take a processor away from what they wait for.
const (
	minPause = 20 * time.Millisecond
	maxPause = 500 * time.Millisecond
)

// poll looks until cond is true, fails, or ctx ends; then its error holds
// what cond saw last.
func poll(ctx context.Context, cond func() (saw string, ok bool, err error)) error {
	began := time.Now()
	for {
		checkBegan := time.Now()
		saw, ok, err := cond()
		if ok || err != nil {
			return err
		}
		select {
		case <-time.After(min(max(time.Since(began)/20, 2*time.Since(checkBegan), minPause), maxPause)):
		case <-ctx.Done():
			return fmt.Errorf("%w; last seen: %s", ctx.Err(), saw)
		}
	}
}

// WaitFor looks at a condition until it holds, and otherwise returns an error
// that tells what it saw last.
func WaitFor(ctx context.Context, limit time.Duration, what string, cond func() (saw string, ok bool)) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := poll(ctx, func() (string, bool, error) {
		saw, ok := cond()
		return saw, ok, nil
	})
	if err != nil {
		return fmt.Errorf("wait for %s: %w", what, err)
	}
	return nil
}
