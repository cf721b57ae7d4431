package gitsource

import (
	"context"
	"time"

	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/internal/text/plain"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// failedTrialTime leaves "shoal git add" time to read why the first attempt has failed.
const failedTrialTime = 30 * time.Second

// Controller returns the controller that keeps the services of sources, and records the outcomes of their deploys.
func Controller(store controller.Store) controller.Controller {
	return func(ctx context.Context) error {
		q := controller.Queue{Store: store, Kind: state.KindGitSource, Pace: controller.Every(100 * time.Millisecond), All: all, Touched: touched, Plan: plan}
		return q.Run(ctx)
	}
}

func all(v *state.View, dirty map[string]bool) {
	for s := range v.GitSources() {
		dirty[s.Spec.Stack] = true
	}
}

func touched(v *state.View, events []state.Event, dirty map[string]bool) {
	mark := func(stack string) {
		if v.GitSource(stack) != nil {
			dirty[stack] = true
		}
	}
	for _, e := range events {
		switch o := e.Object().(type) {
		case *state.GitSource, *state.Stack, *state.Release:
			mark(o.Key())
		case *state.Rehearsal:
			mark(o.Status.Stack)
		case *state.Service:
			mark(o.Spec.Labels[gitspec.Label])
			if old, isUpdate := e.Old.(*state.Service); isUpdate {
				mark(old.Spec.Labels[gitspec.Label])
			}
		case *state.Secret:
			mark(o.Spec.Labels[gitspec.Label])
		case *state.Node:
			old, _ := e.Old.(*state.Node)
			if old == nil || e.New == nil || old.Addr != o.Addr || old.Spec.Role != o.Spec.Role {
				all(v, dirty)
			}
		case *state.Cluster:
			all(v, dirty)
		}
	}
}

func plan(v *state.View, stack string, now time.Time) (result controller.Result, err error) {
	s := v.GitSource(stack)
	if s == nil {
		return result, nil
	}
	result.Due = expiryOf(s)
	if !result.Due.IsZero() && !now.Before(result.Due) {
		changes, err := PlanRemoval(v, stack)
		return controller.Result{Changes: changes}, err
	}
	result.Changes, err = edit(v, stack, func(s *state.GitSource) error {
		observe(v, s)
		return nil
	})
	if err != nil || len(result.Changes) > 0 {
		return result, err
	}
	result.Changes, err = planService(v, s, serviceOf(v, s), now.UTC())
	return result, err
}

// expiryOf returns when a source is removed whose "shoal git add" was interrupted, or zero.
func expiryOf(s *state.GitSource) time.Time {
	switch {
	case !s.Confirmed && s.Status.Failure.Error != "":
		return s.Status.Failure.Since.Add(failedTrialTime)
	case s.Plan != "":
		return s.UpdatedAt.Add(failedTrialTime)
	case s.DryRun:
		return s.CreatedAt.Add(gitspec.DeployTimeout)
	}
	return time.Time{}
}

// observe updates s, a copy.
func observe(v *state.View, s *state.GitSource) {
	if reason := pauseOf(v, s); reason != duringRebuild {
		s.Paused = reason
	}
	d := &s.Status.Deploy
	current := query.Deref(v.Stack(s.Spec.Stack))
	hasRecovered := d.Outcome == gitspec.Failed && s.Spec.Chart == "" && current.Revision == d.Revision && current.Phase == stackspec.Deployed
	if d.Outcome != gitspec.Deploying && !hasRecovered {
		return
	}
	outcome, message := outcomeOf(v, s)
	d.Outcome = outcome
	d.Error = plain.Line(message, maxErrorBytes)
	if outcome == gitspec.Deployed {
		s.Status.Live = d.Commit
	}
}
