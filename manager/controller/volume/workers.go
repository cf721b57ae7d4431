package volume

import (
	"context"
	"sync"
	"time"

	"shoal/internal/backoff"
)

const (
	maxCalls              = 32
	firstRetry, lastRetry = time.Second, time.Minute
	// minInterval lets a burst of events share one call.
	minInterval = 200 * time.Millisecond
)

// workers runs a function for each key in its own goroutine, so that a slow node delays
// only itself. The function returns when to run again, or 0 to stop.
type workers struct {
	ctx   context.Context
	run   func(ctx context.Context, key string) (time.Duration, error)
	slots chan struct{}
	group sync.WaitGroup

	mu      sync.Mutex
	wakeups map[string]chan struct{}
}

func newWorkers(ctx context.Context, limit int, run func(context.Context, string) (time.Duration, error)) *workers {
	return &workers{ctx: ctx, run: run, slots: make(chan struct{}, limit), wakeups: map[string]chan struct{}{}}
}

// wake runs the function for key soon, also if a call is in progress.
func (w *workers) wake(key string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	wakeup, running := w.wakeups[key]
	if !running {
		wakeup = make(chan struct{}, 1)
		w.wakeups[key] = wakeup
		w.group.Go(func() { w.loop(key, wakeup) })
		return
	}
	select {
	case wakeup <- struct{}{}:
	default:
	}
}

func (w *workers) wait() { w.group.Wait() }

func (w *workers) loop(key string, wakeup chan struct{}) {
	for failures := 0; ; {
		select {
		case w.slots <- struct{}{}:
		case <-w.ctx.Done():
			return
		}
		again, err := w.run(w.ctx, key)
		<-w.slots
		if err == nil {
			failures = 0
		} else {
			again = backoff.Step(firstRetry, lastRetry, failures)
			failures++
		}
		if again == 0 && w.retire(key) {
			return
		}
		earliest := time.Now().Add(minInterval)
		if backoff.Until(w.ctx, wakeup, time.Now().Add(again)) != nil || backoff.Until(w.ctx, nil, earliest) != nil {
			return
		}
		select {
		case <-wakeup: // the next call serves it too
		default:
		}
	}
}

// retire ends the worker of key unless it was woken meanwhile.
func (w *workers) retire(key string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	select {
	case <-w.wakeups[key]:
		return false
	default:
		delete(w.wakeups, key)
		return true
	}
}
