// Package rehearsal tests a deploy on a temporary clone of its stack, and then deploys it.
//
// It owns state.Rehearsal. A new leader starts an unfinished test again on fresh data, because its measurements are not stored.
package rehearsal

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/manager/controller"
	"shoal/manager/controller/clone"
	"shoal/raftstore/state"
)

// Controller runs rehearsals on the leader. All fields but Tail are required.
type Controller struct {
	Store       controller.Store
	Volumes     clone.VolumePlanner
	Usage       clone.UsageFunc
	CheckRoutes func(ctx context.Context, nodeID string, check assignment.RouteCheck) ([]assignment.Response, error)
	Tail        controller.Tail
	Log         *slog.Logger
}

// Run runs each active rehearsal in its own goroutine until ctx ends.
func (c Controller) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var started sync.Map // by key
	return controller.Loop(ctx, c.Store, controller.Every(20*time.Millisecond), func(context.Context) (time.Time, error) {
		for r := range c.Store.View().Rehearsals("") {
			if _, isStarted := started.Load(r.Key()); isStarted || !r.IsActive() {
				continue
			}
			started.Store(r.Key(), true)
			running.Go(func() {
				defer started.Delete(r.Key())
				(&run{Controller: c, stack: r.Status.Stack, id: r.Status.ID, clone: r.Status.Clone}).drive(ctx)
			})
		}
		return time.Time{}, nil
	})
}

// run is one rehearsal in one term.
type run struct {
	Controller
	stack, id, clone string
	leftOut          []string
}

func (r *run) record(v *state.View) *state.Rehearsal { return v.Rehearsal(r.stack, r.id) }

// isTesting is false once there is a result, as after a cancellation.
func (r *run) isTesting(v *state.View) bool {
	record := r.record(v)
	return record != nil && record.Status.Result == ""
}

// drive returns when the rehearsal has ended. Only a failure of the store makes it repeat a part.
func (r *run) drive(ctx context.Context) {
	delay := backoff.Backoff{Min: 200 * time.Millisecond, Max: 10 * time.Second}
	for r.record(r.Store.View()).IsActive() {
		var err error
		if r.isTesting(r.Store.View()) {
			err = r.testUntilResult(ctx)
		} else {
			err = r.end(ctx)
		}
		if err != nil && ctx.Err() == nil {
			r.Log.Warn("rehearsal step failed", "stack", r.stack, "rehearsal", r.id, "error", err)
		}
		if err != nil && delay.Wait(ctx) != nil {
			return
		}
	}
}

// maxTime ends a rehearsal whose jobs do not, so that no clone stays.
const maxTime = 12 * time.Hour

func (r *run) testUntilResult(ctx context.Context) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	testing, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	testing, cancelTimeout := context.WithTimeoutCause(testing, maxTime, inconclusive("it has not ended within %s", maxTime))
	defer cancelTimeout()
	watcher.Go(func() {
		var cause error
		_ = r.await(testing, func(v *state.View) bool { // it ends with the test
			cause = r.interruption(v)
			return cause != nil
		})
		cancel(cause)
	})
	err := r.test(testing)
	if err != nil && testing.Err() != nil {
		err = context.Cause(testing)
	}
	found, hasResult := errors.AsType[*finding](err)
	if err != nil && !hasResult {
		return err
	}
	return r.update(ctx, func(status *stackspec.Rehearsal) {
		status.Result = stackspec.RehearsalPassed
		status.Activity = "Removing the clone"
		if hasResult {
			status.Result = found.result
			status.Message = found.message
			status.Logs = found.logs
		}
	})
}

func (r *run) await(ctx context.Context, condition func(*state.View) bool) error {
	for {
		changed := r.Store.Changed()
		if condition(r.Store.View()) {
			return nil
		}
		if err := backoff.Until(ctx, changed, time.Time{}); err != nil {
			return err
		}
	}
}

// update changes the status of a rehearsal that has no result yet.
func (r *run) update(ctx context.Context, change func(*stackspec.Rehearsal)) error {
	return r.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		if !r.isTesting(v) {
			return nil, nil
		}
		next := *r.record(v)
		change(&next.Status)
		return []state.Change{state.Put(&next)}, nil
	})
}

// end waits until the clone controller has removed the clone, which frees the space that the deploy may need.
func (r *run) end(ctx context.Context) error {
	if err := r.await(ctx, func(v *state.View) bool { return v.Clone(r.clone) == nil }); err != nil {
		return err
	}
	return r.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		if !r.record(v).IsActive() {
			return nil, nil
		}
		return planEnd(v, r.record(v), r.Volumes, time.Now().Round(0).UTC()), nil
	})
}
