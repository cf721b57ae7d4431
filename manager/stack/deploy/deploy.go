// Package deploy plans the deployment, rollback and removal of a stack, each as one
// atomic change. The stack controller then follows it until it converges.
package deploy

import (
	"slices"
	"time"

	"shoal/api/specdiff"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/allocator"
	"shoal/manager/orchestrator/update"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// PlanDeploy makes a stack what d says, and has the deploy followed.
func PlanDeploy(v *state.View, name string, d *stackspec.Deploy, hosts []allocator.HostNetwork, now time.Time, newID func() string) (*StackPlan, error) {
	p := &StackPlan{stack: name, now: now.Round(0).UTC(), newID: newID, hosts: hosts}
	return p.planRequest(v, d)
}

// PlanRecovery is PlanDeploy for the automatic rollback of a release. It skips the routes that it cannot restore.
func PlanRecovery(v *state.View, name string, d *stackspec.Deploy, hosts []allocator.HostNetwork, now time.Time, newID func() string) (*StackPlan, error) {
	p := &StackPlan{stack: name, now: now.Round(0).UTC(), newID: newID, hosts: hosts, automatic: true}
	return p.planRequest(v, d)
}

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
	p.refusesSecondWriter = !d.Prune && !d.AllowSecondWriter
	p.ranBefore, p.skipJobs, p.rerunJobs = d.Rollback, d.SkipJobs, d.RerunJobs
	next := &state.Stack{Name: p.stack, Phase: stackspec.Deploying, Atomic: d.Atomic}
	if d.Timeout > 0 {
		next.Deadline = p.now.Add(d.Timeout)
	}
	return p.deploy(v, next)
}

// deploy plans the services and what they need, and records that as the stack's
// next revision.
func (p *StackPlan) deploy(v *state.View, next *state.Stack) (*StackPlan, error) {
	old := v.Stack(p.stack)
	if err := p.run(v); err != nil {
		return nil, err
	}
	if err := p.planWhole(); err != nil {
		return nil, err
	}
	if err := p.markServices(); err != nil {
		return nil, err
	}
	if p.back == nil {
		next.Protected = slices.Concat(unconfirmed(old), p.protected)
	}
	next.Members = p.members(old)
	p.Out.Warnings = append(p.Out.Warnings, p.RollbackWarnings()...)
	if p.automatic && p.back != nil { // no client receives this plan
		next.Message = update.WithWarnings(next.Message, p.RollbackWarnings())
	}
	p.Out.Warnings = slices.Compact(slices.Sorted(slices.Values(p.Out.Warnings)))
	if old != nil && !old.Going() && !p.Out.Changed && (p.back == nil || p.alreadyRestored(old)) {
		p.followAgain(v, old, next)
		return p, nil
	}
	p.Out.Changed = true
	p.excuseDownServices(old, next)
	p.closeVerdicts()
	last := uint64(0)
	var kept []uint64
	for r := range v.StackRevisions(p.stack) {
		last, kept = r.Number, append(kept, r.Number)
	}
	next.Fallback = fallback(v, old, last)
	if before := p.recordDrift(old, last+1); before != nil {
		last++
		if before.Outcome == stackspec.Deployed {
			next.Fallback = last
		}
		kept = append(kept, last)
		p.Changes = append(p.Changes, state.Put(before))
	}
	made := current(p.view(), p.stack)
	made.Number = last + 1
	made.Spec.Quota = p.spec.Quota
	if p.back != nil {
		// Networks that came later are no part of it: they go when nobody is on them.
		made.RollbackTo, made.Spec.Networks = p.back.Number, p.spec.Networks
	}
	p.describe(made)
	next.Revision, next.Since = made.Number, p.now
	p.Changes = append(p.Changes, state.Put(next), state.Put(made))
	p.made = made
	for len(kept) >= keepStackRevisions {
		if kept[0] != next.Fallback && kept[0] != query.RollbackTarget(v, p.stack, next.Fallback) {
			p.Changes = append(p.Changes, state.Delete(state.KindStackRevision, state.RevisionKey(p.stack, kept[0])))
		}
		kept = kept[1:]
	}
	p.Out.Revision = made.Number
	return p, nil
}

// describe adds what the timeline says about a new revision.
func (p *StackPlan) describe(r *state.StackRevision) {
	if !p.base.HasLevel(state.LevelTimeline) {
		return
	}
	r.Commit = p.commit
	r.ReleaseRollback = p.back == nil && p.ranBefore
	summarize := specdiff.Summary
	if p.reset {
		summarize = specdiff.SummaryWithReplicas
	}
	if r.Number > 1 {
		r.Changes = summarize(current(p.base, p.stack).Spec, r.Spec)
	}
}

// Attribute records who has requested the plan, and why, in the revision that it creates.
func (p *StackPlan) Attribute(author, message string) {
	switch {
	case p.made == nil:
	case p.base.HasLevel(state.LevelAuthors):
		p.made.Author, p.made.Message = author, message
	case message != "":
		p.Out.Warnings = append(p.Out.Warnings, `the message is not recorded: upgrade all managers and run "shoal cluster finalize"`)
	}
}

// followAgain has a stack that is what it should be followed once more if it was
// not well when that was last looked at: whoever deploys it wants to know.
func (p *StackPlan) followAgain(v *state.View, old, next *state.Stack) {
	p.Out.Revision = old.Revision
	if p.back != nil || old.Phase == stackspec.Deployed || old.Phase == stackspec.Deploying {
		return
	}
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

// Forget removes the stack itself and its history.
func Forget(v *state.View, s *state.Stack) []state.Change {
	changes := []state.Change{state.Delete(state.KindStack, s.Name)}
	for r := range v.StackRevisions(s.Name) {
		changes = append(changes, state.Delete(state.KindStackRevision, r.Key()))
	}
	return changes
}
