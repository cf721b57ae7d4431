// Package usage measures the CPU and memory usage of a node's tasks, keeps the last
// hour in memory and a week on disk, and serves all that to managers.
//
// It reads cgroup files, which is far cheaper than asking the engine. Containers
// whose files it cannot reach are read through the engine, less often.
package usage

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/api/usage"
	"shoal/internal/tick"
	"shoal/internal/wakeup"
	"shoal/worker/engine"
)

const (
	period        = 2 * time.Second
	enginePeriod  = 6 * time.Second
	engineTimeout = 10 * time.Second
	// engineCalls is how many are made at a time. Engine 20.10 delays each by up to a second.
	engineCalls = 32
)

// Engine reads a container's counters.
type Engine interface {
	Stats(ctx context.Context, containerID string) (engine.Stats, error)
}

// Container is the running container of a task.
type Container struct {
	TaskID, ServiceID string
	Slot              int
	ID                string
	PID               int
	Sidecar           bool // its usage is added to that of the task's main container
}

// Config configures a Sampler.
type Config struct {
	Engine Engine // reads the containers whose cgroup is not accessible; optional
	// Running lists the containers to sample. Required.
	Running func() []Container
	// Traffic returns the connection counts for reports. Optional.
	Traffic func() []usage.Traffic
	// Requests returns the request counts for reports. Optional.
	Requests func() []usage.Requests
	// Dirs returns the directories whose file systems are reported. Without it, the host is not measured.
	Dirs func() []string
	// Dir is where a week of usage and requests is kept. Without it, only the last hour of tasks is known.
	Dir string
	// Root contains proc and sys. If it is empty, the engine is read at the full rate
	// instead, which suits a fake engine.
	Root string
	Log  *slog.Logger // slog.Default()
}

// Sampler measures the tasks of one node.
type Sampler struct {
	cfg      Config
	store    store
	wake     chan struct{}
	cpu      hostCPU
	recorder *recorder // nil without Config.Dir

	cgroups      map[Container]*cgroup // owned by Run
	engineDue    time.Time             // owned by Run
	engineBusy   atomic.Bool
	fallbackOnce sync.Once
}

// New returns a sampler, which measures nothing until Run is called.
func New(cfg Config) *Sampler {
	cfg.Log = cmp.Or(cfg.Log, slog.Default())
	s := &Sampler{cfg: cfg, store: store{series: map[string]*series{}}, wake: make(chan struct{}, 1)}
	if cfg.Dir != "" {
		s.recorder = newRecorder(cfg)
	}
	return s
}

// Wake must be called when Config.Running may have gained a container. It does not block.
func (s *Sampler) Wake() {
	wakeup.Send(s.wake)
}

// Run samples until ctx ends. While there is no container, it measures only the host.
func (s *Sampler) Run(ctx context.Context) error {
	var background sync.WaitGroup
	defer background.Wait()
	if s.recorder != nil {
		background.Go(func() { s.record(ctx) })
	}
	for {
		var due <-chan time.Time
		wake := s.wake
		containers := s.cfg.Running()
		s.sample(ctx, containers, &background)
		if len(containers) > 0 {
			due, wake = tick.After(period), nil
		}
		select {
		case <-due:
		case <-wake:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// sample reads the containers. Engine calls run in the background, so that a slow
// engine does not delay the other readings.
func (s *Sampler) sample(ctx context.Context, containers []Container, background *sync.WaitGroup) {
	now := time.Now()
	s.store.setRunning(containers, now)
	rest := containers
	if s.cfg.Root != "" {
		rest = s.readCgroups(containers)
	}
	if len(rest) > 0 && !now.Before(s.engineDue) && s.engineBusy.CompareAndSwap(false, true) {
		if s.cfg.Root != "" {
			s.engineDue = now.Add(enginePeriod - period/2)
		}
		background.Go(func() {
			defer s.engineBusy.Store(false)
			s.readEngine(ctx, rest)
		})
	}
}

// readCgroups returns the containers that it could not read.
func (s *Sampler) readCgroups(containers []Container) (rest []Container) {
	known := s.cgroups
	s.cgroups = make(map[Container]*cgroup, len(containers))
	for _, c := range containers {
		if err := s.readCgroup(c, known[c]); err != nil {
			rest = append(rest, c)
		}
	}
	return rest
}

func (s *Sampler) readCgroup(c Container, g *cgroup) (err error) {
	if g == nil {
		if g, err = findCgroup(s.cfg.Root, c); err != nil {
			return err
		}
	}
	stats, err := g.read()
	if err != nil {
		return err
	}
	s.cgroups[c] = g
	s.store.record(c, reading{stats, time.Now()})
	return nil
}

func (s *Sampler) readEngine(ctx context.Context, containers []Container) {
	if s.cfg.Engine == nil {
		return
	}
	var calls errgroup.Group
	calls.SetLimit(engineCalls)
	for _, c := range containers {
		calls.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, engineTimeout)
			defer cancel()
			stats, err := s.cfg.Engine.Stats(ctx, c.ID)
			if err != nil {
				return err
			}
			s.store.record(c, reading{stats, time.Now()})
			if s.cfg.Root != "" {
				s.fallbackOnce.Do(func() {
					s.cfg.Log.Info("cannot read the cgroup of a container; sampling its usage through the engine", "container", c.ID, "interval", enginePeriod)
				})
			}
			return nil
		})
	}
	if err := calls.Wait(); err != nil { // usually a container that has just exited
		s.cfg.Log.Debug("cannot sample a container", "error", err)
	}
}

// Report returns the latest measurements.
func (s *Sampler) Report() usage.Report {
	report := usage.Report{Tasks: s.store.current(time.Now()), Host: s.host()}
	if s.cfg.Traffic != nil {
		report.Traffic = s.cfg.Traffic()
	}
	if s.cfg.Requests != nil {
		report.Requests = s.cfg.Requests()
	}
	return report
}
