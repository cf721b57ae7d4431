// Package controller runs the leader's controllers and contains their errors.
//
// A [Runner] restarts a controller that fails, without affecting the others.
// Within a controller, [Batch] attributes a rejected update to the object that
// caused it, and only that object backs off. Most controllers are a [Queue];
// those that plan several objects together use [Loop] and Batch directly.
//
// The context that the Runner passes to a controller carries that controller's
// backoff state, which is also the source of metrics and health.
package controller

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/backoff"
	"shoal/internal/metric"
	"shoal/raftstore/state"
)

// Store is the replicated state as the leader sees it.
type Store interface {
	Changed() <-chan struct{}
	View() *state.View
	Update(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error
}

// Controller reconciles until ctx ends. It must be able to start from a view alone.
type Controller func(ctx context.Context) error

// Config configures a Runner.
type Config struct {
	Log        *slog.Logger          // default: slog.Default()
	Registerer prometheus.Registerer // default: no metrics
}

// Runner runs the controllers of one leadership term at a time.
type Runner struct {
	log      *slog.Logger
	metrics  *metrics
	trackers atomic.Pointer[[]*tracker] // nil outside a term
}

// New returns a Runner.
func New(c Config) (*Runner, error) {
	r := &Runner{log: cmp.Or(c.Log, slog.Default())}
	r.metrics = newMetrics(r.running)
	return r, metric.Register(c.Registerer, r.metrics)
}

// Run runs the controllers, keyed by name, until ctx ends.
func (r *Runner) Run(ctx context.Context, controllers map[string]Controller) {
	var trackers []*tracker
	var wg sync.WaitGroup
	for name, run := range controllers {
		t := newTracker(name, r.log, r.metrics)
		trackers = append(trackers, t)
		wg.Go(func() { supervise(context.WithValue(ctx, trackerKey{}, t), t, run) })
	}
	r.trackers.Store(&trackers)
	wg.Wait()
	r.trackers.Store(nil)
}

// supervise restarts a controller after each error.
func supervise(ctx context.Context, t *tracker, run Controller) {
	delay := backoff.Backoff{Min: minBackoff, Max: maxBackoff}
	for {
		started := time.Now()
		err := recovered(func() error { return run(ctx) })
		if err == nil || ctx.Err() != nil {
			return
		}
		if time.Since(started) > maxBackoff {
			delay.Reset()
		}
		// The store is briefly unavailable in every leadership transfer.
		wait := delay.Next()
		if !interrupted(ctx, err) || wait > time.Second {
			t.failed(Object{}, err)
		}
		if backoff.Pause(ctx, wait) != nil {
			return
		}
	}
}

func (r *Runner) running() []*tracker {
	if list := r.trackers.Load(); list != nil {
		return *list
	}
	return nil
}

// Failures returns the current failures, sorted by controller and object.
// leading is false if no controllers run on this manager.
func (r *Runner) Failures() (failures []Failure, leading bool) {
	trackers := r.running()
	for _, t := range trackers {
		failures = append(failures, t.current()...)
	}
	slices.SortFunc(failures, func(a, b Failure) int {
		return cmp.Or(cmp.Compare(a.Controller, b.Controller), cmp.Compare(a.Object.ID, b.Object.ID))
	})
	return failures, trackers != nil
}
