package autoscaler

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"
)

const (
	// callTimeout bounds one request to a node, a signal or a webhook.
	callTimeout = 3 * time.Second
	// maxCalls of one poller run at a time.
	maxCalls = 256
)

var errNoSample = errors.New("no sample yet")

// result is the latest outcome of a repeated call.
type result[V any] struct {
	value    V         // of the last success
	at       time.Time // of the last success
	err      error
	failures int // in a row
}

// poller repeats calls in the background, so that a slow one delays no other.
type poller[K comparable, V any] struct {
	calls *sync.WaitGroup
	slots chan struct{}

	mu      sync.Mutex
	entries map[K]*pollEntry[V]
}

type pollEntry[V any] struct {
	result[V]
	started      time.Time
	busy, wanted bool
}

func newPoller[K comparable, V any](calls *sync.WaitGroup) *poller[K, V] {
	return &poller[K, V]{calls: calls, slots: make(chan struct{}, maxCalls), entries: map[K]*pollEntry[V]{}}
}

// poll starts call unless it is running or was started within every. The channel, which
// is nil otherwise, is closed when the call returns.
func (p *poller[K, V]) poll(ctx context.Context, key K, every time.Duration, call func(context.Context) (V, error)) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	e := p.entries[key]
	if e == nil {
		e = &pollEntry[V]{err: errNoSample}
		p.entries[key] = e
	}
	e.wanted = true
	if e.busy || time.Since(e.started) < every {
		return nil
	}
	e.busy, e.started = true, time.Now()
	done := make(chan struct{})
	p.calls.Go(func() {
		defer close(done)
		value, err := p.limited(ctx, call)
		p.mu.Lock()
		defer p.mu.Unlock()
		e.busy, e.err, e.failures = false, err, e.failures+1
		if err == nil {
			e.result = result[V]{value: value, at: time.Now()}
		}
	})
	return done
}

func (p *poller[K, V]) limited(ctx context.Context, call func(context.Context) (V, error)) (V, error) {
	p.slots <- struct{}{} // calls return when ctx ends
	defer func() { <-p.slots }()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return call(ctx)
}

// results returns the outcomes of the keys polled since the last call, and forgets the others.
func (p *poller[K, V]) results() map[K]result[V] {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.entries, func(_ K, e *pollEntry[V]) bool { return !e.wanted })
	out := make(map[K]result[V], len(p.entries))
	for key, e := range p.entries {
		out[key], e.wanted = e.result, false
	}
	return out
}
