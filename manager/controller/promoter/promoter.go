// Package promoter decides whether an update proceeds, waits or fails; see check.decide. Monitor compares each new version
// with its baseline and stores the verdict, and Controller takes canary and blue-green updates from step to step.
//
// It owns state.Verdict, and Service.Rollout between the requests of users. Request counts stay in the
// leader's memory, so a new leader keeps the step, its start time and the baseline, and counts again.
package promoter

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"shoal/api/usage"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

const (
	spacing      = 100 * time.Millisecond
	pollInterval = time.Second
	pollTimeout  = time.Second // a report that is missed is part of the next one
	// nodeBudget is the least time per node request, which slows polling in large clusters.
	nodeBudget = 5 * time.Millisecond
)

// Controller runs on the leader. All fields are required.
type Controller struct {
	Store controller.Store
	Usage func(ctx context.Context, nodeID string) (usage.Report, error)
	Log   *slog.Logger
}

// Run advances updates until ctx ends.
func (c Controller) Run(ctx context.Context) error {
	t := &term{Controller: c}
	queue := controller.Queue{Store: c.Store, Kind: state.KindService, All: markAll, Touched: markTouched, Plan: t.plan}
	return controller.Loop(ctx, c.Store, controller.Every(spacing), func(ctx context.Context) (time.Time, error) {
		if !time.Now().Before(t.nextPoll) {
			t.poll(ctx)
		}
		return queue.Round(ctx)
	})
}

// term is what the controller remembers while this manager leads.
type term struct {
	Controller
	windows  map[windowKey]*window
	nextPoll time.Time
}

// windowKey identifies one weight of one update.
type windowKey struct {
	serviceID string
	revision  uint64
	weight    int
}

func keyOf(s *state.Service) windowKey { return windowKey{s.ID, s.Rollout.Revision, s.Rollout.Weight} }

// poll adds a sample to the window of each canary that has traffic, and forgets the other windows.
func (t *term) poll(ctx context.Context) {
	v, now, before := t.Store.View(), time.Now(), t.windows
	t.windows, t.nextPoll = map[windowKey]*window{}, now.Add(pollInterval)
	for s := range v.ServicesRouted() {
		if s.Rollout.Pending() && s.Rollout.Weight > 0 {
			t.windows[keyOf(s)] = cmp.Or(before[keyOf(s)], newWindow(s.Rollout, now))
		}
	}
	if len(t.windows) == 0 {
		return
	}
	reports, pause := askProxies(ctx, v, t.Usage)
	for key, w := range t.windows {
		w.add(w.read(key.serviceID, reports, now))
	}
	t.nextPoll = now.Add(pause)
}

func (t *term) plan(v *state.View, serviceID string, now time.Time) (controller.Result, error) {
	s := v.Service(serviceID)
	if s == nil || !s.Rollout.TwoSets() {
		return controller.Result{}, nil
	}
	p := planner{view: v, service: s, window: t.windows[keyOf(s)], now: now.Round(0).UTC()}
	changes := p.plan()
	return controller.Result{Changes: changes, Due: p.due, Committed: func() {
		for _, change := range changes {
			if next, ok := change.Object().(*state.Service); ok {
				t.Log.Info("service update", "service", next.ID, "message", next.Rollout.String())
			}
		}
	}}, nil
}

func markAll(v *state.View, dirty map[string]bool) {
	for s := range v.Services() {
		if s.Rollout.TwoSets() {
			dirty[s.ID] = true
		}
	}
}

// markTouched ignores tasks and nodes, because a pending update is planned every second.
func markTouched(_ *state.View, events []state.Event, dirty map[string]bool) {
	for _, e := range events {
		if s, ok := e.New.(*state.Service); ok && s.Rollout.TwoSets() {
			dirty[s.ID] = true
		}
	}
}
