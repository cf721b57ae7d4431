// Package cron creates the runs of jobs, records their results and prunes their
// history. The orchestrator creates the tasks of the runs.
//
// It owns state.Job and state.JobRun. A run and the cursor that passes its scheduled
// time are written in one update, so no leader creates it twice. The API's plans for
// jobs are here too.
package cron

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/containerd/errdefs"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/api/jobspec"
	"shoal/core/converge"
	"shoal/internal/metric"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// Config is what a Controller needs.
type Config struct {
	Store      controller.Store      // required
	Log        *slog.Logger          // slog.Default()
	Registerer prometheus.Registerer // none
	Quotas     Admitter              // none
}

// Admitter refuses the changes that would exceed a quota.
type Admitter interface {
	Admit(*state.View, []state.Change) error
}

// Controller runs on the leader.
type Controller struct {
	store    controller.Store
	quotas   Admitter
	log      *slog.Logger
	finished *prometheus.CounterVec
	delay    prometheus.Histogram
}

// New returns a Controller.
func New(c Config) (*Controller, error) {
	if c.Store == nil {
		return nil, fmt.Errorf("cron: no store given: %w", errdefs.ErrInvalidArgument)
	}
	var set metric.Set
	out := &Controller{
		store: c.Store, quotas: c.Quotas, log: cmp.Or(c.Log, slog.Default()),
		finished: set.CounterVec("shoal_cron_runs_total", "Finished runs of jobs, by state: succeeded, failed, skipped or missed.", "state"),
		delay: set.Histogram("shoal_cron_start_delay_seconds", "Time from when a scheduled run was due until it started.",
			[]float64{.01, .1, 1, 10, 60, 600, 3600}),
	}
	for _, s := range []jobspec.State{jobspec.Succeeded, jobspec.Failed, jobspec.Skipped, jobspec.Missed} {
		out.finished.WithLabelValues(string(s)) // so that increase() sees the first one
	}
	return out, metric.Register(c.Registerer, set...)
}

// Run reconciles jobs until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	q := &controller.Queue{
		Store: c.store, Kind: state.KindService, Pace: controller.Every(10 * time.Millisecond), MaxChanges: 2000,
		All: all, Touched: touched, Plan: c.plan,
	}
	return q.Run(ctx)
}

func (c *Controller) plan(v *state.View, serviceID string, now time.Time) (controller.Result, error) {
	s := v.Service(serviceID)
	if s == nil {
		return controller.Result{Changes: planRemoval(v, serviceID)}, nil
	}
	if v.Job(serviceID) == nil && v.JobPolicy(s) == nil {
		return controller.Result{}, nil
	}
	p := newPlanner(v, s, now)
	p.quotas = c.quotas
	if err := p.reconcile(); err != nil {
		return controller.Result{}, err
	}
	if !p.due.IsZero() {
		// Timers follow the monotonic clock, and would not notice a step of the wall clock.
		p.due = now.Add(min(p.due.Sub(p.now), time.Minute))
	}
	return controller.Result{Changes: p.changes(), Due: p.due, Committed: func() { c.report(p) }}, nil
}

func (c *Controller) report(p *planner) {
	for _, r := range p.runs {
		if !p.edited[r.ID] {
			continue
		}
		c.log.Info("job run", "service", p.service.Spec.Name, "run", r.ID, "state", r.Status.State, "message", r.Status.Message)
		switch s := r.Status.State; {
		case s == jobspec.Running && r.Trigger == jobspec.BySchedule:
			c.delay.Observe(p.lateness(r.ScheduledAt).Seconds())
		case !s.Active() && s != jobspec.Stopped:
			c.finished.WithLabelValues(string(s)).Inc()
		}
	}
}

func all(v *state.View, dirty map[string]bool) {
	for s := range v.Services() {
		if converge.IsJob(&s.Spec) {
			dirty[s.ID] = true
		}
	}
	for j := range v.Jobs() {
		dirty[j.ServiceID] = true
	}
}

func touched(v *state.View, events []state.Event, dirty map[string]bool) {
	markTask := func(t *state.Task) {
		if t.JobIteration != nil && v.Job(t.ServiceID) != nil {
			dirty[t.ServiceID] = true
		}
	}
	for _, e := range events {
		switch o := e.Object().(type) {
		case *state.Service:
			if converge.IsJob(&o.Spec) {
				dirty[o.ID] = true
			}
		case *state.Job:
			dirty[o.ServiceID] = true
			markFollowers(v, v.Service(o.ServiceID), dirty)
		case *state.JobRun:
			dirty[o.ServiceID] = true
			markFollowers(v, v.Service(o.ServiceID), dirty)
		case *state.FailureCount:
			markFollowers(v, v.Service(o.Subject), dirty)
		case *state.Task:
			markTask(o)
		case *state.Node:
			if v.NodeGone(o.ID) { // a queued run stops waiting for its tasks
				for t := range v.TasksOfNode(o.ID) {
					markTask(t)
				}
			}
		case *state.Cluster: // labels take effect when the feature level is raised
			all(v, dirty)
		}
	}
}

func planRemoval(v *state.View, serviceID string) (changes []state.Change) {
	for r := range v.JobRuns(serviceID) {
		changes = append(changes, state.Delete(state.KindJobRun, r.ID))
	}
	if v.Job(serviceID) != nil {
		changes = append(changes, state.Delete(state.KindJob, serviceID))
	}
	return changes
}
