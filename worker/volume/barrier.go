package volume

import (
	"context"
	"sync"
	"time"

	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
)

// stageLimit is how long a snapshot waits at a stage for the other nodes, whose leader may have been lost. 0 is no limit.
func stageLimit(stage volumerpc.Stage) time.Duration {
	switch stage {
	case volumerpc.Prepared:
		return 2 * defaultHookTime
	case volumerpc.Paused:
		return 5 * time.Second
	default: // nothing is paused yet, or the timeout of the pause applies
		return 0
	}
}

// barriers are those of the calls in progress, by ID.
type barriers struct {
	mu   sync.Mutex
	byID map[string]*barrier
}

// barrier is where a snapshot meets the leader's calls of Advance. nil stops nothing.
type barrier struct {
	users int // guarded by the lock of barriers

	mu               sync.Mutex
	reached, allowed volumerpc.Stage
	changed          chan struct{}
}

// enter returns nil for the empty ID.
func (all *barriers) enter(id string) (_ *barrier, leave func()) {
	if id == "" {
		return nil, func() {}
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byID == nil {
		all.byID = map[string]*barrier{}
	}
	b := all.byID[id]
	if b == nil {
		b = &barrier{changed: make(chan struct{})}
		all.byID[id] = b
	}
	b.users++
	return b, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		b.users--
		if b.users == 0 {
			delete(all.byID, id)
		}
	}
}

// Advance implements volumerpc.Synchronizer.
func (a *Agent) Advance(ctx context.Context, r volumerpc.Advance) error {
	b, leave := a.barriers.enter(r.Barrier)
	defer leave()
	if b == nil {
		return apierr.Invalid("a barrier needs an ID")
	}
	b.raise(&b.allowed, r.Stage)
	return b.await(ctx, &b.reached, r.Stage)
}

func (b *barrier) reach(stage volumerpc.Stage) {
	if b != nil {
		b.raise(&b.reached, stage)
	}
}

// pass reaches a stage, and waits until all nodes have.
func (b *barrier) pass(ctx context.Context, stage volumerpc.Stage) error {
	if b == nil {
		return nil
	}
	b.reach(stage)
	if limit := stageLimit(stage); limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, limit, apierr.Unavailable("the other nodes of the snapshot were not ready within %s", limit))
		defer cancel()
	}
	return b.await(ctx, &b.allowed, stage+1)
}

func (b *barrier) raise(field *volumerpc.Stage, to volumerpc.Stage) {
	b.mu.Lock()
	defer b.mu.Unlock()
	*field = max(*field, to)
	close(b.changed)
	b.changed = make(chan struct{})
}

func (b *barrier) await(ctx context.Context, field *volumerpc.Stage, stage volumerpc.Stage) error {
	for {
		b.mu.Lock()
		current := *field
		changed := b.changed
		b.mu.Unlock()
		if current >= stage {
			return nil
		}
		if backoff.Until(ctx, changed, time.Time{}) != nil {
			return context.Cause(ctx)
		}
	}
}
