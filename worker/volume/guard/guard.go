// Package guard stops containers when the lease on one of their volumes ends.
//
// The daemon writes a [Table] to a directory in memory, and [Run] enforces it from another
// process. That process needs neither the daemon nor the Docker Engine, which may both be frozen.
package guard

import (
	"context"
	"os"
	"syscall"
	"time"

	"shoal/internal/backoff"
)

const (
	// StopAhead is how long before the end of a lease its containers get their stop signal.
	StopAhead = 5 * time.Second
	// linger is how long an ended lease is still enforced, against a start that the engine completes late.
	linger = 2 * time.Minute
	// interval is how often the guard reads the table, and so how late it can be.
	interval = 200 * time.Millisecond
)

// Host is the machine. [System] is the real one.
type Host interface {
	// Uptime includes the time that the machine was suspended.
	Uptime() time.Duration
	// Signal sends a signal to a container, and reports whether it has a process.
	Signal(containerID string, signal syscall.Signal) bool
	// StartGuard has Run called in a process that outlives this one, unless there is one.
	StartGuard(dir Dir) error
}

// Run enforces the table in dir until it is idle or ctx ends. If the table becomes unreadable, the last one applies.
func Run(ctx context.Context, dir Dir, host Host) {
	g := &guard{dir: dir, host: host, killAt: map[string]time.Duration{}}
	var table Table
	for {
		now := host.Uptime() // before the read, so that a delay cannot make a renewed lease seem over
		if latest, err := dir.Load(); err == nil {
			table = latest
		}
		g.enforce(table, now)
		if table.Idle(now) && len(g.killAt) == 0 || backoff.Pause(ctx, interval) != nil {
			return
		}
	}
}

type guard struct {
	dir    Dir
	host   Host
	killAt map[string]time.Duration // of the containers that got their stop signal
}

func (g *guard) enforce(table Table, now time.Duration) {
	for _, lease := range table {
		if lease.Valid(now) {
			continue
		}
		for id, c := range lease.Containers {
			end, stopping := g.killAt[id]
			if stopping {
				g.killAt[id] = min(end, lease.End)
			} else if g.host.Signal(id, 0) {
				_ = os.WriteFile(g.dir.marker(id), nil, 0o600) // without it, the task only seems to have ended by itself
				g.host.Signal(id, c.StopSignal)
				g.killAt[id] = lease.End
			}
		}
	}
	// A late renewal does not spare a container that is shutting down: it may never finish.
	for id, end := range g.killAt {
		if now >= end {
			g.host.Signal(id, syscall.SIGKILL)
			delete(g.killAt, id)
		}
	}
}
