package enginetest

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"

	"shoal/worker/engine"
)

// fakeUsage computes a container's counters when they are read, so it needs no timer.
type fakeUsage struct {
	nanoCPUs int64
	since    time.Time
	before   engine.Stats // at since
}

func (u fakeUsage) at(now time.Time) engine.Stats {
	if u.nanoCPUs > 0 {
		u.before.CPU += time.Duration(now.Sub(u.since).Seconds() * float64(u.nanoCPUs))
	}
	return u.before
}

// SetUsage makes a container use this much CPU and memory from now on. The default is none.
func (f *Fake) SetUsage(id string, nanoCPUs, memory int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.find(id); c != nil {
		now := time.Now()
		c.usage = fakeUsage{nanoCPUs: nanoCPUs, since: now, before: engine.Stats{CPU: c.usage.at(now).CPU, Memory: memory}}
	}
}

// Stats is Engine.Stats.
func (f *Fake) Stats(ctx context.Context, id string) (engine.Stats, error) {
	if err := f.begin(ctx, "Stats"); err != nil {
		return engine.Stats{}, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch c := f.find(id); {
	case c == nil:
		return engine.Stats{}, noContainer(id)
	case c.State != engine.Running:
		return engine.Stats{}, fmt.Errorf("container %s is not running: %w", id, errdefs.ErrConflict)
	default:
		return c.usage.at(time.Now()), nil
	}
}
