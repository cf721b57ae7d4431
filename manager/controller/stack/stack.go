// Package stack sees stacks through: it follows a deploy until every service has
// converged or one will not, brings an atomic one that fails back to what was
// there before, and takes a removed stack apart, dependents first.
//
// It owns what becomes of a Stack once a user has deployed, rolled back or
// removed it, and StackRevision.Outcome; and it removes what belongs to a stack
// that is to go. Volumes stay.
package stack

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/stackspec"
	"shoal/manager/controller"
	"shoal/manager/plan/deploy"
	"shoal/raftstore/state"
)

// Store is the replicated state as the leader sees it.
type Store = controller.Store

// Restore returns the changes that bring a revision of a stack back as its next
// one; why is told with it. It is pure.
type Restore func(v *state.View, stack string, revision uint64, why string, now time.Time) ([]state.Change, error)

// Config is what a Follower needs. Zero values take the default named.
type Config struct {
	Store       Store           // required
	Restore     Restore         // deploy.RestoreStack
	Volumes     VolumePlanner   // required for rollbacks with data
	CheckRoutes CheckRoutes     // nil: a rollback ends when its tasks run
	Tail        controller.Tail // nil: failed deploys report no logs
	Log         *slog.Logger    // slog.Default()
}

const (
	// spacing is the least time between two rounds: below what anybody who waits
	// for a deploy notices, and far above what a round costs.
	spacing = 100 * time.Millisecond
	// reportTime is how long nodes have to report their progress to a new leader. The cluster may have been down.
	reportTime = 2 * time.Minute
)

// Follower is the loop. Only the leader runs it.
type Follower struct {
	store    Store
	restore  Restore
	volumes  VolumePlanner
	log      *slog.Logger
	failures *failures
	routes   *routeChecks

	startedAt time.Time // of the term
}

// New checks c and returns a Follower.
func New(c Config) (*Follower, error) {
	if c.Store == nil {
		return nil, fmt.Errorf("stack: no store given: %w", errdefs.ErrInvalidArgument)
	}
	if c.Restore == nil {
		c.Restore = deploy.RestoreStack
	}
	if c.Log == nil {
		c.Log = slog.Default()
	}
	return &Follower{
		store: c.Store, restore: c.Restore, volumes: c.Volumes, log: c.Log,
		failures: &failures{tail: c.Tail, byStack: map[string]*failure{}},
		routes:   &routeChecks{check: c.CheckRoutes, store: c.Store, byStack: map[string]*routeResult{}},
	}, nil
}

// Run follows stacks until ctx ends.
func (f *Follower) Run(ctx context.Context) error {
	defer f.failures.reset()
	defer f.routes.reset()
	f.startedAt = time.Now()
	plan := func(v *state.View, name string, now time.Time) (controller.Result, error) {
		return f.plan(ctx, v, name, now), nil
	}
	q := controller.Queue{Store: f.store, Kind: state.KindStack, Pace: controller.Every(spacing), All: everything, Touched: touched, Plan: plan}
	return q.Run(ctx)
}

func (f *Follower) plan(ctx context.Context, v *state.View, name string, now time.Time) controller.Result {
	var out outcome
	if s := v.Stack(name); s != nil && s.Restore != nil {
		out = restoreData(v, s, now.Round(0).UTC(), f.volumes)
	} else {
		out = f.routes.review(ctx, v, name, plan(v, name, now, f.restore), now)
	}
	if reportedAt := f.startedAt.Add(reportTime); out.stalled && now.Before(reportedAt) {
		out = outcome{due: reportedAt}
	}
	if !f.failures.collect(ctx, v, name, out) { // a rollback removes the container and its logs
		return controller.Result{Due: now.Add(spacing)}
	}
	result := controller.Result{Changes: out.changes, Due: out.due}
	if len(out.changes) > 0 && out.news != "" {
		result.Committed = func() { f.log.Info("stack", "stack", name, "phase", out.phase, "message", out.news) }
	}
	return result
}

func everything(v *state.View, dirty map[string]bool) {
	for s := range v.Stacks() {
		dirty[s.Name] = true
	}
	removedStacks(v, dirty)
}

// removedStacks notes those that have left generated secrets or variables, which may expire.
func removedStacks(v *state.View, dirty map[string]bool) {
	for name := range v.StacksWithGeneratedSecrets() {
		if v.Stack(name) == nil {
			dirty[name] = true
		}
	}
	for kept := range v.AllKeptInputs() {
		if kept.Expiring && v.Stack(kept.Stack) == nil {
			dirty[kept.Stack] = true
		}
	}
}

// mayReleaseSecret reports whether an event can end the data or the last use of a generated secret.
func mayReleaseSecret(e state.Event) bool {
	switch e.Object().(type) {
	case *state.PersistentVolume, *state.KnownBackup, *state.VolumeClass, *state.Disk:
		return e.New == nil
	case *state.Service, *state.JobRun, *state.Cluster, *state.BackupRepository:
		return true
	}
	return false
}

// touched notes the stacks whose parts have changed. What is being taken apart
// also waits for others to let go of it.
func touched(v *state.View, events []state.Event, dirty map[string]bool) {
	for _, e := range events {
		for _, o := range []state.Object{e.Old, e.New} {
			switch o := o.(type) {
			case *state.Stack:
				dirty[o.Name] = true
			case *state.KeptInputs:
				dirty[o.Stack] = true
			case *state.Service:
				dirty[o.Spec.Labels[stackspec.Label]] = true
			case *state.Network:
				dirty[o.Spec.Labels[stackspec.Label]] = true
			case *state.Secret:
				dirty[o.Spec.Labels[stackspec.Label]] = true
			case *state.Config:
				dirty[o.Spec.Labels[stackspec.Label]] = true
			case *state.Task:
				dirty[stackOf(v, o.ServiceID)] = true
			case *state.Verdict:
				dirty[stackOf(v, o.ServiceID)] = true
			}
		}
	}
	delete(dirty, "")
	if slices.ContainsFunc(events, mayReleaseSecret) {
		removedStacks(v, dirty)
	}
	for s := range v.Stacks() {
		if (s.Going() || s.Phase == stackspec.RollingBack) && len(events) > 0 {
			dirty[s.Name] = true
		}
	}
}

func stackOf(v *state.View, serviceID string) string {
	if s := v.Service(serviceID); s != nil {
		return s.Spec.Labels[stackspec.Label]
	}
	return ""
}
