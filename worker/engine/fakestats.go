package engine

import (
	"context"
	"time"
)

// fakeUsage computes a container's counters when they are read, so it needs no timer.
type fakeUsage struct {
	nanoCPUs int64
	since    time.Time
	before   Stats // at since
}

func (u fakeUsage) at(now time.Time) Stats {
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
		c.usage = fakeUsage{nanoCPUs: nanoCPUs, since: now, before: Stats{CPU: c.usage.at(now).CPU, Memory: memory}}
	}
}

// Stats is Engine.Stats.
func (f *Fake) Stats(ctx context.Context, id string) (Stats, error) {
	if err := f.begin(ctx, "Stats"); err != nil {
		return Stats{}, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch c := f.find(id); {
	case c == nil:
		return Stats{}, noContainer(id)
	case c.State != Running:
		return Stats{}, notRunning(id)
	default:
		return c.usage.at(time.Now()), nil
	}
}
