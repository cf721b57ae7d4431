package deploy

import (
	"cmp"
	"slices"

	"shoal/api/usage"
	"shoal/raftstore/state"
)

const maxFormerMembers = 100

// members returns the services of the stack after this deploy, and the removed ones of which nodes may have figures.
func (p *StackPlan) members(old *state.Stack) (members []state.StackMember) {
	for s := range p.view().ServicesOfStack(p.stack) {
		members = append(members, state.StackMember{ID: s.ID, Name: s.Spec.Name})
	}
	if old == nil || old.Going() { // the name may now be another team's
		return members
	}
	return append(members, p.formerMembers(old)...)
}

func (p *StackPlan) formerMembers(old *state.Stack) (former []state.StackMember) {
	candidates := slices.Clone(old.Members)
	for s := range p.base.ServicesOfStack(p.stack) {
		candidates = append(candidates, state.StackMember{ID: s.ID, Name: s.Spec.Name})
	}
	isListed := map[string]bool{}
	for _, m := range candidates {
		m.MissingAt = cmp.Or(m.MissingAt, p.now)
		isRecent := p.now.Sub(m.MissingAt) < usage.Week
		if isRecent && !isListed[m.ID] && p.view().Service(m.ID) == nil {
			isListed[m.ID] = true
			former = append(former, m)
		}
	}
	slices.SortStableFunc(former, func(a, b state.StackMember) int { return b.MissingAt.Compare(a.MissingAt) })
	return former[:min(len(former), maxFormerMembers)]
}
