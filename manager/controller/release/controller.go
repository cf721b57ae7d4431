// Package release installs, upgrades, rolls back, tests and uninstalls rendered charts.
//
// A [Planner] turns a request into the steps of an operation, which are stored in the
// release. The [Controller] starts each step in the update that records its start, so a
// new leader continues the operation without repeating or skipping anything. Stacks,
// jobs and volume operations do the work, and every wait for them has a limit.
//
// The package owns Release and ReleaseContent.
package release

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"shoal/api/stackspec"
	"shoal/manager/controller"
	"shoal/manager/controller/volume/operation"
	"shoal/raftstore/state"
)

// spacing is the least time between two rounds.
const spacing = 50 * time.Millisecond

// VolumePlanner returns a planner of volume operations. The seed is unique.
type VolumePlanner func(v *state.View, seed string, now time.Time) *operation.Planner

// Config configures a Controller.
type Config struct {
	Store   controller.Store
	Volumes VolumePlanner
	Tail    controller.Tail
	Log     *slog.Logger // default: slog.Default()
}

// Controller runs the operations of releases on the leader.
type Controller struct{ config Config }

// New returns a Controller. It starts nothing: Run and CollectLogs do.
func New(config Config) *Controller {
	config.Log = cmp.Or(config.Log, slog.Default())
	return &Controller{config}
}

// Run advances operations until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	q := controller.Queue{Store: c.config.Store, Kind: state.KindRelease, Pace: controller.Every(spacing), All: markAll, Touched: markTouched, Plan: c.plan}
	return q.Run(ctx)
}

func (c *Controller) plan(v *state.View, name string, now time.Time) (controller.Result, error) {
	old := v.Release(name)
	if old == nil {
		return controller.Result{}, nil
	}
	p := NewPlanner(v, Request{Name: name, ID: old.Operation.ID, Volumes: c.config.Volumes}, now)
	p.advance()
	result := controller.Result{Changes: p.Changes(), Due: p.due}
	if op := p.release.Operation; op.Done() && !old.Operation.Done() {
		result.Committed = func() {
			c.config.Log.Info("release operation finished", "release", name, "operation", op.Type, "revision", op.Revision, "error", op.Error)
		}
	}
	result.More = len(result.Changes) > 0
	return result, nil
}

func markAll(v *state.View, dirty map[string]bool) {
	for r := range v.Releases() {
		dirty[r.Name] = true
	}
}

// markTouched marks the releases that may be waiting for these events.
func markTouched(v *state.View, events []state.Event, dirty map[string]bool) {
	var unattributed, volumes bool
	for _, e := range events {
		switch o := cmp.Or(e.New, e.Old).(type) {
		case *state.Release:
			dirty[o.Name] = true
		case *state.Stack:
			dirty[o.Name] = true
		case *state.Service:
			dirty[o.Spec.Labels[stackspec.Label]] = true
		case *state.Task:
			if s := v.Service(o.ServiceID); s != nil {
				dirty[s.Spec.Labels[stackspec.Label]] = true
			} else {
				unattributed = true
			}
		case *state.JobRun, *state.VolumeOperation, *state.Node, *state.Verdict:
			unattributed = true
		case *state.PersistentVolume, *state.KnownBackup:
			volumes = volumes || e.New == nil
		}
	}
	if !unattributed && !volumes {
		return
	}
	for r := range v.Releases() {
		if !r.Operation.Done() || volumes && len(r.Volumes) > 0 {
			dirty[r.Name] = true
		}
	}
}
