// Package deploy plans the deployment, rollback and removal of a stack, each as one
// atomic change. The stack controller then follows it until it converges.
package deploy

import (
	"cmp"
	"slices"
	"time"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/confine"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// PlanDeploy makes a stack what d says, and has the deploy followed.
func PlanDeploy(v *state.View, name string, d *stackspec.Deploy, hosts []allocator.HostNetwork, now time.Time, newID func() string) (*StackPlan, error) {
	p := &StackPlan{stack: name, now: now.Round(0).UTC(), newID: newID, hosts: hosts}
	return p.planDeploy(v, d)
}

func (p *StackPlan) planDeploy(v *state.View, d *stackspec.Deploy) (*StackPlan, error) {
	name := p.stack
	p.inputs = cmp.Or(d.Inputs, Inputs(v, name))
	if c := v.Clone(name); c != nil {
		p.inputs = confine.Inputs(c, p.inputs)
	}
	p.FromStoredFiles = d.FromStoredFiles
	p.followsFiles = d.Inputs != nil && !d.KeepServices
	if _, err := p.planRequest(v, d); err != nil {
		return nil, err
	}
	// Without changes it undoes nothing, and may be the repetition of a request that was accepted.
	if d.BaseRevision != nil && p.Out.Changed {
		return p, checkBase(v, name, *d.BaseRevision)
	}
	return p, nil
}

// Release makes a deploy the revision of a chart's release.
type Release struct {
	// Number is reserved, because hooks run before the deploy. If it is 0, the plan chooses it.
	Number     uint64
	Chart      appspec.Chart
	RollbackTo uint64
	// Automatic marks the rollback after a failure. It skips the routes that it cannot restore.
	Automatic bool
	// Restore is set for a rollback with data.
	Restore *state.DataRestore
	Hosts   []allocator.HostNetwork
}

// PlanRelease is PlanDeploy for a release, which gets a revision even if the stack does not change.
func PlanRelease(v *state.View, name string, d *stackspec.Deploy, r Release, now time.Time, newID func() string) (*StackPlan, error) {
	p := &StackPlan{stack: name, now: now.Round(0).UTC(), newID: newID, hosts: r.Hosts, automatic: r.Automatic, chart: &r}
	return p.planRequest(v, d)
}

// IsRelease reports whether the plan comes from PlanRelease.
func (p *StackPlan) IsRelease() bool { return p.chart != nil }

// PlanDrift is PlanDeploy for showing how a stack differs from spec. Further protections of its claims do not count.
func PlanDrift(v *state.View, name string, spec stackspec.Spec, now time.Time, newID func() string) (*StackPlan, error) {
	p := &StackPlan{stack: name, now: now.Round(0).UTC(), newID: newID, comparesOnly: true}
	return p.planRequest(v, &stackspec.Deploy{Spec: spec, Prune: true})
}

func (p *StackPlan) planRequest(v *state.View, d *stackspec.Deploy) (*StackPlan, error) {
	p.spec = d.Spec
	p.commit = d.Commit
	p.prune = d.Prune
	p.reset = d.ResetReplicas
	if err := p.placeProjectPaths(v, d.ProjectPaths); err != nil {
		return nil, err
	}
	p.applyRunOnce(v, d.RunOnce)
	p.setCloneJobsAside(v, d.KeepServices)
	p.confine(v)
	if err := p.checkUnknownServices(v); err != nil {
		return nil, err
	}
	p.ranBefore, p.skipJobs, p.rerunJobs = d.Rollback, d.SkipJobs, d.RerunJobs
	next := &state.Stack{Name: p.stack, Phase: stackspec.Deploying, Atomic: d.Atomic, Restore: query.Deref(p.chart).Restore}
	if d.Timeout > 0 {
		next.Deadline = p.now.Add(d.Timeout)
	}
	return p.deploy(v, next)
}

// deploy plans the services and what they need, and records that as the stack's
// next revision.
func (p *StackPlan) deploy(v *state.View, next *state.Stack) (*StackPlan, error) {
	old := v.Stack(p.stack)
	if err := p.planGuarded(v, next.Restore); err != nil {
		return nil, err
	}
	if p.back == nil {
		next.Protected = slices.Concat(unconfirmed(old), p.protected)
	}
	next.Members = p.members(old)
	next.Rollback = p.reportRollback(old, next.Restore)
	p.Out.Warnings = append(p.Out.Warnings, p.RollbackWarnings()...)
	if p.automatic && p.back != nil { // no client receives this plan
		next.Message = update.WithWarnings(next.Message, p.RollbackWarnings())
	}
	p.Out.Warnings = slices.Compact(slices.Sorted(slices.Values(p.Out.Warnings)))
	switch {
	case !p.keepsStack(old):
		p.Out.Changed = true
		p.excuseDownServices(old, next)
		p.closeVerdicts()
	case !p.IsRelease():
		p.followAgain(v, old, next)
		p.updateInputs(old)
		return p, nil
	}
	p.addRevision(old, next)
	return p, nil
}

// keepsStack reports whether the stack already is what the plan makes it.
func (p *StackPlan) keepsStack(old *state.Stack) bool {
	return old != nil && !old.Going() && !p.Out.Changed && (p.back == nil || p.alreadyRestored(old))
}

// followAgain has a stack that is what it should be followed once more if it was
// not well when that was last looked at: whoever deploys it wants to know.
func (p *StackPlan) followAgain(v *state.View, old, next *state.Stack) {
	p.Out.Revision = old.Revision
	if p.back != nil || old.Phase == stackspec.Deployed || old.Phase == stackspec.Deploying {
		return
	}
	next.Rollback = cmp.Or(next.Rollback, old.Rollback)
	next.Revision, next.Since, next.Fallback = old.Revision, p.now, fallback(v, old, 0)
	next.Atomic = next.Atomic && next.Fallback != old.Revision // else there is nothing to go back to
	p.Changes = append(p.Changes, state.Put(next))
}

// fallback is the revision that a stack goes back to if its next one fails: the
// newest that has worked, else the last. 0: there is none, or it is being removed.
func fallback(v *state.View, old *state.Stack, last uint64) uint64 {
	if old == nil {
		return last
	}
	if old.Going() {
		return 0
	}
	found := old.Revision
	for r := range v.StackRevisions(old.Name) {
		if r.Outcome == stackspec.Deployed {
			found = r.Number
		}
	}
	return found
}

// PlanStackRemoval marks a stack for removal by the stack controller.
func PlanStackRemoval(v *state.View, name string, now time.Time) ([]state.Change, error) {
	if s := v.Stack(name); s != nil && s.Phase == stackspec.Removing {
		return nil, nil
	}
	if query.PresentStack(v, name, time.Time{}) == nil {
		return nil, apierr.NotFound("stack", name)
	}
	return []state.Change{state.Put(&state.Stack{Name: name, Phase: stackspec.Removing, Since: now.UTC()})}, nil
}

// Forget removes the stack itself and its history. Its variables stay.
func Forget(v *state.View, s *state.Stack) []state.Change {
	changes := append(keepInputs(v, s.Name, false), state.Delete(state.KindStack, s.Name))
	for r := range v.StackRevisions(s.Name) {
		changes = append(changes, state.Delete(state.KindStackRevision, r.Key()))
	}
	for r := range v.Rehearsals(s.Name) {
		changes = append(changes, state.Delete(state.KindRehearsal, r.Key()))
	}
	return changes
}
