package deploy

import (
	"shoal/api/stackspec"
	"shoal/core/specdiff"
	"shoal/manager/plan/query"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// A stack, its services and its release share one sequence of revision numbers. A revision of
// the stack contains each service at its highest revision that is not above the stack's number.

// planNumbered plans the objects of the stack under the lowest number that keeps that rule.
func (p *StackPlan) planNumbered(v *state.View, restore *state.DataRestore) error {
	last := v.LastStackRevision(p.stack)
	lowest := max(last+1, v.LastServiceRevision(p.stack))
	p.number = lowest
	isReserved := query.Deref(p.chart).Number > last
	if isReserved {
		p.number = p.chart.Number
	}
	blank := *p
	if err := p.planObjects(v, restore); err != nil {
		return err
	}
	old := v.Stack(p.stack)
	if p.keepsStack(old) && !p.IsRelease() {
		return nil
	}
	// Changes by hand have taken numbers, and only the plan shows whether it revises those services again.
	if !isReserved {
		blank.number = max(blank.number, p.view().LastServiceRevision(p.stack))
	}
	// Only an automatic rollback shares the number of a service, which has rolled itself back.
	isTakenByHand := !isReserved && !p.automatic && v.LastServiceRevision(p.stack) > last
	if isTakenByHand || p.hasDrift(old) {
		blank.number = max(blank.number, lowest+1)
	}
	if blank.number == p.number {
		return nil
	}
	*p = blank
	return p.planObjects(v, restore)
}

func (p *StackPlan) planObjects(v *state.View, restore *state.DataRestore) error {
	if err := p.run(v); err != nil {
		return err
	}
	if err := p.planWhole(); err != nil {
		return err
	}
	return p.prepareData(restore)
}

// addRevision stores the draft as the revision of next, and drops the oldest ones.
func (p *StackPlan) addRevision(old, next *state.Stack) {
	var kept []uint64
	for r := range p.base.StackRevisions(p.stack) {
		kept = append(kept, r.Number)
	}
	next.Fallback = fallback(p.base, old, p.base.LastStackRevision(p.stack))
	if p.hasDrift(old) {
		before := p.recordDrift(old, p.number-1)
		if before.Outcome == stackspec.Deployed {
			next.Fallback = before.Number
		}
		kept = append(kept, before.Number)
		p.Changes = append(p.Changes, state.Put(before))
	}
	p.made = p.revision(len(kept) == 0)
	next.Revision = p.number
	next.Since = p.now
	p.Out.Revision = p.number
	p.Changes = append(p.Changes, state.Put(next), state.Put(p.made))
	for ; len(kept) >= keepStackRevisions; kept = kept[1:] {
		if kept[0] != next.Fallback && kept[0] != query.RollbackTarget(p.base, p.stack, next.Fallback) {
			p.Changes = append(p.Changes, state.Delete(state.KindStackRevision, state.RevisionKey(p.stack, kept[0])))
		}
	}
}

// revision returns the draft as a revision.
func (p *StackPlan) revision(isFirst bool) *state.StackRevision {
	r := current(p.view(), p.stack)
	r.Number = p.number
	r.Spec.Quota = p.spec.Quota
	r.Spec.Rehearse = p.spec.Rehearse
	setCloneJobs(r, p.spec.CloneJobs)
	r.Commit = p.commit
	r.Inputs = p.inputs
	r.FromStoredFiles = p.FromStoredFiles && !p.changesNoOverride()
	r.ReleaseRollback = p.back == nil && p.ranBefore
	if p.back != nil {
		r.RollbackTo = p.back.Number
		r.Spec.Networks = p.spec.Networks // later ones go when nothing uses them
	}
	if query.Deref(p.chart).Number == p.number && p.base.HasLevel(safeguard.Level) {
		r.Chart = &p.chart.Chart
		r.RollbackTo = p.chart.RollbackTo
	}
	summarize := specdiff.Summary
	if p.reset {
		summarize = specdiff.SummaryWithReplicas
	}
	if !isFirst {
		r.Changes = summarize(current(p.base, p.stack).Spec, r.Spec)
	}
	return r
}

// Attribute records who has requested the plan, and why, in the revision that it creates.
func (p *StackPlan) Attribute(author, message string) {
	if p.made != nil {
		p.made.Author = author
		p.made.Message = message
	}
}
