// Package probe runs the startup, readiness and liveness probes of one container,
// with the semantics of the kubelet. It also checks the ports and the responses of its routes.
//
// Reasons never contain a response or the output of a command: they are stored in
// task statuses, and the output could contain secrets.
package probe

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
)

const (
	// maxReasons is how many different errors are reported before a container is first ready.
	// Each one is a write to the Raft log.
	maxReasons = 4
	// firstRetry is the first interval between readiness checks of a container that has never
	// been ready. It doubles up to the period, so that a fast start does not wait for a period.
	firstRetry = 100 * time.Millisecond
	// tick aligns the checks of all containers. Waking the daemon costs as much CPU time as a check.
	tick = 100 * time.Millisecond
)

// Status is the combined result of a container's probes. The zero value is a ready container.
type Status struct {
	// NotReady is why the container must not receive traffic.
	NotReady string
	// Failure is the error of the startup or liveness probe. The container must be stopped.
	Failure string
	// Reason classifies both.
	Reason taskstate.Reason
	// UpdateLast means that the container is ready, and that its readiness probe last passed with "Shoal-Update-Order: last".
	UpdateLast bool
}

// Checker runs a probe once. It returns a [Failure] if the container fails the check. Any other
// error means that the check could not be run, and counts as neither success nor failure.
type Checker interface {
	Check(ctx context.Context, p *runspec.Probe) error
}

// orderChecker is a Checker that also reads the update order from the response to an HTTP probe.
type orderChecker interface {
	checkOrder(ctx context.Context, p *runspec.HTTPProbe) (updateLast bool, err error)
}

// Failure is the reason why a container fails a check.
type Failure string

func (f Failure) Error() string { return string(f) }

// Config configures a Prober.
type Config struct {
	Probes  runspec.Probes
	Checker Checker
	// StartedAt is when the container started. Initial delays count from it.
	StartedAt time.Time
	// Early is for probes that stand in for one health check. A failing startup probe is repeated as soon as a
	// failing readiness probe, and its success makes the container ready. The readiness probe then slows down.
	Early bool
	// Resume is the last status of a container that was ready under an earlier daemon, or nil.
	Resume *Status
	// Paused reports whether the container is frozen, as during a volume snapshot. Timeouts do not
	// count then. It may be nil.
	Paused func(ctx context.Context) bool
	// TraceExec is engine.TraceExec. With it, the timeout of a command excludes the delays of the engine.
	TraceExec func(ctx context.Context, trace func(pid int)) context.Context
	// OnChange is called after the status has changed. It must not block.
	OnChange func()
	// OnStarted is called after the startup probe has succeeded. It may be nil, and must not block.
	OnStarted func()
}

// Prober runs the probes of one container.
type Prober struct {
	cfg     Config
	started atomic.Bool

	mu       sync.Mutex
	status   Status
	wasReady bool
	reasons  []string // reported before the container was first ready
}

// New returns a prober. Its status is valid before Run is called.
func New(cfg Config) *Prober {
	p := &Prober{cfg: cfg}
	switch {
	case cfg.Resume != nil:
		p.status, p.wasReady = *cfg.Resume, true
	case cfg.Probes.Startup != nil:
		p.status.Reason, p.status.NotReady = taskstate.ReasonProbe, assignment.MessageProbe+"startup probe"
	case cfg.Probes.Readiness != nil:
		p.status.Reason, p.status.NotReady = taskstate.ReasonProbe, assignment.MessageProbe+"readiness probe"
	}
	return p
}

// Status returns the current status.
func (p *Prober) Status() Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status
}

// Started reports whether the startup probe, if there is one, has succeeded.
func (p *Prober) Started() bool {
	return p.cfg.Probes.Startup == nil || p.cfg.Resume != nil || p.started.Load()
}

// Run probes the container until ctx ends or the container has failed.
func (p *Prober) Run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	probes := p.cfg.Probes
	if probes.Startup != nil && p.cfg.Resume == nil && !p.startup(ctx, probes.Startup.WithDefaults()) {
		return
	}
	p.started.Store(true)
	if p.cfg.OnStarted != nil && probes.Startup != nil {
		p.cfg.OnStarted()
	}
	var group sync.WaitGroup
	switch {
	case probes.Readiness == nil:
		p.setReady(false)
	case p.cfg.Early:
		group.Go(func() { p.recheck(ctx, probes.Readiness.WithDefaults()) })
	default:
		group.Go(func() { p.readiness(ctx, probes.Readiness.WithDefaults()) })
	}
	if probes.Liveness != nil {
		p.liveness(ctx, probes.Liveness.WithDefaults())
		cancel()
	}
	group.Wait()
}

// startup reports whether the probe succeeded.
func (p *Prober) startup(ctx context.Context, spec runspec.Probe) (started bool) {
	retry := spec.Period
	if p.cfg.Early {
		retry = firstRetry
	}
	p.repeat(ctx, "startup", &spec, func(r result) time.Duration {
		switch {
		case r.err == nil:
			started = true
			return 0
		case r.count >= spec.FailureThreshold:
			p.fail("startup", r.err)
			return 0
		}
		p.setWaiting("startup", r.err)
		wait := min(retry, spec.Period)
		retry = 2 * wait
		return wait
	})
	return started
}

func (p *Prober) liveness(ctx context.Context, spec runspec.Probe) {
	p.repeat(ctx, "liveness", &spec, func(r result) time.Duration {
		if r.err != nil && r.count >= spec.FailureThreshold {
			p.fail("liveness", r.err)
			return 0
		}
		return spec.Period
	})
}

func (p *Prober) readiness(ctx context.Context, spec runspec.Probe) {
	wasReady, retry := p.cfg.Resume != nil, firstRetry
	if wasReady {
		spec.InitialDelay = 0
	}
	p.repeat(ctx, "readiness", &spec, func(r result) time.Duration {
		switch {
		case r.err == nil && r.count >= spec.SuccessThreshold:
			wasReady = true
			p.setReady(r.updateLast)
		case r.err != nil && !wasReady:
			p.setWaiting("readiness", r.err)
			wait := min(retry, spec.Period)
			retry = 2 * wait
			return wait
		case r.err != nil && r.count >= spec.FailureThreshold:
			p.setNotReady(r.err)
		}
		return spec.Period
	})
}

// recheck is the readiness probe after an early success. Its period grows with the time since then.
func (p *Prober) recheck(ctx context.Context, spec runspec.Probe) {
	const ageToPeriod = 5
	if p.cfg.Resume == nil {
		p.setReady(false)
	}
	passedAt := time.Now()
	spec.InitialDelay = passedAt.Sub(p.cfg.StartedAt) + spec.Period
	p.repeat(ctx, "readiness", &spec, func(r result) time.Duration {
		switch {
		case r.err == nil:
			p.setReady(r.updateLast)
		case r.count >= spec.FailureThreshold:
			p.setNotReady(r.err)
		}
		return max(spec.Period, time.Since(passedAt)/ageToPeriod)
	})
}

// delay returns the time until the first check. After a daemon restart, the checks of all
// containers are spread over one period.
func (p *Prober) delay(spec *runspec.Probe) time.Duration {
	delay := time.Until(p.cfg.StartedAt.Add(spec.InitialDelay))
	if p.cfg.Resume != nil {
		return max(delay, rand.N(spec.Period)) //nolint:gosec // jitter
	}
	return delay
}

// result is the outcome of a check, and how many consecutive checks had that outcome.
type result struct {
	err        error
	count      int
	updateLast bool
}

// repeat runs checks until ctx ends. handle returns the time from the start of a check to the
// start of the next one, or 0 to stop.
func (p *Prober) repeat(ctx context.Context, kind string, spec *runspec.Probe, handle func(result) time.Duration) {
	due := time.Now().Add(max(p.delay(spec), 0))
	timer := time.NewTimer(untilTick(due))
	defer timer.Stop()
	var last result
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		wait := spec.Period
		updateLast, err := p.check(ctx, spec)
		if ctx.Err() != nil {
			return
		}
		if _, failed := errors.AsType[Failure](err); err != nil && !failed {
			p.setWaiting(kind, err)
		} else {
			if (err == nil) != (last.err == nil) {
				last.count = 0
			}
			last = result{err, last.count + 1, updateLast}
			if wait = handle(last); wait == 0 {
				return
			}
		}
		due = due.Add(max(wait, time.Since(due)-tick)) // slow checks are not made up for
		timer.Reset(untilTick(due))
	}
}

// untilTick returns the time until the first tick at or after due.
func untilTick(due time.Time) time.Duration {
	return time.Until(due) + (tick-time.Duration(due.UnixNano())%tick)%tick
}

func (p *Prober) check(ctx context.Context, spec *runspec.Probe) (updateLast bool, err error) {
	limited, cancel := p.withTimeout(ctx, spec)
	defer cancel()
	if c, readsOrder := p.cfg.Checker.(orderChecker); readsOrder && spec.HTTP != nil {
		updateLast, err = c.checkOrder(limited, spec.HTTP)
	} else {
		err = p.cfg.Checker.Check(limited, spec)
	}
	deadline, _ := limited.Deadline()
	switch {
	case err == nil || limited.Err() == nil && time.Now().Before(deadline):
		return updateLast, err
	case p.cfg.Paused != nil && p.cfg.Paused(ctx):
		return false, errors.New("the container is paused")
	default:
		return false, taskstate.ReasonProbeTimeout.Wrap(Failure("timed out after " + spec.Timeout.String()))
	}
}

func (p *Prober) setReady(updateLast bool) {
	p.update(func(s *Status) {
		*s = Status{UpdateLast: updateLast}
		p.wasReady = true
	})
}

// setWaiting records the error of a container that has never been ready, unless it was reported before.
func (p *Prober) setWaiting(kind string, err error) {
	reason := assignment.MessageProbe + kind + " probe: " + err.Error()
	p.update(func(s *Status) {
		if !p.wasReady && len(p.reasons) < maxReasons && !slices.Contains(p.reasons, reason) {
			s.Reason, s.NotReady, p.reasons = classify(err), reason, append(p.reasons, reason)
		}
	})
}

// setNotReady keeps the first error until the container is ready again.
func (p *Prober) setNotReady(err error) {
	p.update(func(s *Status) {
		if s.NotReady == "" {
			*s = Status{Reason: classify(err), NotReady: "readiness probe failed: " + err.Error()}
		}
	})
}

func (p *Prober) fail(kind string, err error) {
	reason := kind + " probe failed: " + err.Error()
	p.update(func(s *Status) { *s = Status{NotReady: reason, Failure: reason, Reason: classify(err)} })
}

// update changes the status. A failure is final.
func (p *Prober) update(change func(*Status)) {
	p.mu.Lock()
	before := p.status
	if before.Failure == "" {
		change(&p.status)
	}
	changed := p.status != before
	p.mu.Unlock()
	if changed {
		p.cfg.OnChange()
	}
}

func classify(err error) taskstate.Reason { return taskstate.ReasonOf(err, taskstate.ReasonProbe) }
