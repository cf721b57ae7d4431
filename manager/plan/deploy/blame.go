package deploy

import (
	"cmp"
	"fmt"
	"slices"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// excuseDownServices keeps a deploy from waiting for the services that it does not change, and that are down already.
func (p *StackPlan) excuseDownServices(old, next *state.Stack) {
	if old == nil || next.Restore != nil { // restored data changes every service
		return
	}
	for _, action := range p.Out.Actions {
		if action.Kind != string(state.KindService) || action.Action != stackspec.Keep {
			continue
		}
		p.excuseIfDown(old, next, p.base.ServiceByName(action.Name))
	}
	for s := range p.view().ServicesOfStack(p.stack) {
		if !p.defines(s) {
			p.excuseIfDown(old, next, s)
		}
	}
}

func (p *StackPlan) excuseIfDown(old, next *state.Stack, s *state.Service) {
	// The deploy that an automatic rollback undoes may be why a service is down.
	isBlameless := slices.Contains(old.DownBefore, s.ID) || (!p.automatic && p.hasWorked(old, s))
	if !isBlameless || query.IsJob(s.Spec.Mode) {
		return
	}
	progress, _ := query.Judge(p.base, s, p.now)
	lacksTasks := !progress.Converged && progress.Running < progress.Desired
	if lacksTasks || progress.Failed || query.FailureSummary(p.base, s, p.now).Crashing {
		next.DownBefore = append(next.DownBefore, s.ID)
		p.Out.Warnings = append(p.Out.Warnings, fmt.Sprintf(`service %s does not change and is not fully up, so nothing waits for it: see "shoal why %[1]s"`, s.Spec.Name))
	}
}

// hasWorked is false for a service that an unfinished or failed deploy has changed. Repeating that deploy must not succeed.
func (p *StackPlan) hasWorked(old *state.Stack, s *state.Service) bool {
	if old.Phase == stackspec.Deployed || old.Phase == stackspec.RolledBack {
		return true
	}
	good := query.Deref(p.base.StackRevision(p.stack, old.Fallback))
	live := query.StackService(p.base, s)
	isSame := func(deployed stackspec.Service) bool {
		return deployed.Name == live.Name && state.SameJSON(&deployed, &live)
	}
	return good.Outcome == stackspec.Deployed && slices.ContainsFunc(good.Spec.Services, isSame)
}

// closeVerdicts fails the pending verdicts whose versions an automatic rollback removes.
func (p *StackPlan) closeVerdicts() {
	if !p.automatic {
		return
	}
	for s := range p.view().ServicesOfStack(p.stack) {
		old := p.base.Service(s.ID)
		if old == nil || s.Trial != nil {
			continue
		}
		if progress, _ := query.Judge(p.base, old, p.now); progress.Verdict.Is(api.VerdictPending) && !progress.Converged {
			reason := cmp.Or(progress.Verdict.Reason, api.VerdictNotConverged)
			p.Changes = append(p.Changes, p.base.FailVerdict(old, reason, progress.Message, p.now)...)
		}
	}
}
