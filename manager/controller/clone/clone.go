// Package clone copies a stack with its data, and removes temporary copies. Package confine has the limits of a clone.
//
// It owns state.Clone, and the phase stackspec.Cloning of a stack.
package clone

import (
	"context"
	"slices"
	"time"

	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// reportTime is how long the report of a node may take to be stored.
const reportTime = 2 * time.Second

// VolumePlanner returns a planner of volume operations. The seed is unique.
type VolumePlanner func(v *state.View, seed string, now time.Time) *operation.Planner

// Controller takes clones through their phases. All fields are required.
type Controller struct {
	Store   controller.Store
	Volumes VolumePlanner
}

// Run reconciles clones until ctx ends.
func (c Controller) Run(ctx context.Context) error {
	plan := func(v *state.View, name string, now time.Time) (controller.Result, error) {
		record := v.Clone(name)
		if record == nil {
			return controller.Result{}, nil
		}
		p := newPlanner(v, record, c.Volumes, now)
		err := p.next()
		return controller.Result{Changes: p.changes, Due: p.due}, err
	}
	queue := controller.Queue{Store: c.Store, Kind: state.KindClone, Pace: controller.Every(20 * time.Millisecond), All: markAll, Touched: markTouched, Plan: plan}
	return queue.Run(ctx)
}

func markAll(v *state.View, dirty map[string]bool) {
	for c := range v.Clones() {
		dirty[c.Stack] = true
	}
}

func markTouched(v *state.View, events []state.Event, dirty map[string]bool) {
	matters := func(e state.Event) bool {
		switch e.Object().(type) {
		case *state.Clone, *state.Rehearsal, *state.Stack, *state.Service, *state.Task, *state.Node, *state.PersistentVolume, *state.VolumeOperation:
			return true
		}
		return false
	}
	if slices.ContainsFunc(events, matters) {
		markAll(v, dirty)
	}
}

// planner plans on a draft, so that each step sees those before it.
type planner struct {
	draft   *state.Draft
	clone   state.Clone // a copy
	volumes VolumePlanner
	now     time.Time
	changes []state.Change
	due     time.Time // for the next step, even without a change
}

func newPlanner(v *state.View, c *state.Clone, volumes VolumePlanner, now time.Time) *planner {
	return &planner{draft: state.NewDraft(v), clone: *c, volumes: volumes, now: now.Round(0).UTC()}
}

func (p *planner) view() *state.View { return p.draft.View() }

func (p *planner) put(changes ...state.Change) error {
	p.changes = append(p.changes, changes...)
	return p.draft.Add(changes)
}

func (p *planner) save() error { return p.put(state.Put(new(p.clone))) }

// next takes the step that is due, if any. One that fails changes nothing but the phase.
func (p *planner) next() error {
	v := p.view()
	c := p.clone
	stack := v.Stack(c.Stack)
	switch {
	case stack == nil && c.Phase.IsFinal():
		return p.forget()
	case stack == nil, stack.Going():
		return p.abandon()
	case c.IsTemporary() && !isNeeded(v, &c):
		return p.put(state.Put(&state.Stack{Name: c.Stack, Phase: stackspec.Removing, Since: p.now}))
	}
	cause := p.advance(stack)
	if cause == nil {
		return nil
	}
	*p = *newPlanner(v, &c, p.volumes, p.now)
	return p.fail(cause.Error())
}

func (p *planner) advance(stack *state.Stack) error {
	switch p.clone.Phase {
	case stackspec.CloneClearing:
		if isBusy(p.view(), ownVolumes(p.view(), &p.clone)) {
			return nil
		}
		if due := stack.Since.Add(taskstate.StoragePeriod + reportTime); p.now.Before(due) && p.mayHaveUnknownData() {
			p.due = due
			return nil
		}
		return p.replaceData()
	case stackspec.CloneCopying:
		return p.awaitData()
	case stackspec.ClonePreparing, stackspec.CloneStarting:
		return p.awaitServices(stack)
	default:
		return nil
	}
}

func (p *planner) fail(message string) error {
	p.clone.Phase = stackspec.CloneFailed
	p.clone.Message = message
	p.clone.Pending = nil
	return p.save()
}

// abandon ends the creation of a clone whose stack is being removed.
func (p *planner) abandon() error {
	if p.clone.Phase.IsFinal() {
		return nil
	}
	if err := p.cancelCopy(); err != nil {
		return err
	}
	return p.fail("it was removed")
}

// cancelCopy leaves an operation that has switched to the new data to finish.
func (p *planner) cancelCopy() error {
	op := query.Deref(p.view().VolumeOperation(p.clone.Operation))
	volumes := p.volumes(p.view(), p.clone.Stack, p.now)
	if op.ID == "" || op.Done {
		return nil
	}
	_ = volumes.Cancel(op.ID) // it then plans nothing
	return p.put(volumes.Changes()...)
}
