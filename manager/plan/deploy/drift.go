package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// hasDrift reports whether the stack has services that no revision records, as after "docker stack deploy".
func (p *StackPlan) hasDrift(old *state.Stack) bool {
	if old == nil { // the first hooks of a release start the services that they depend on
		return p.base.HasStack(p.stack) && !query.Deref(p.base.Release(p.stack)).OwnsStack
	}
	hasWorked := old.Phase == stackspec.Deployed || old.Phase == stackspec.RolledBack || p.repaired(old)
	return hasWorked && len(query.Drifted(p.base, p.stack)) > 0
}

// recordDrift returns a revision with what other commands have made of the stack.
// Without it, a failed deploy would roll back past a hotfix.
func (p *StackPlan) recordDrift(old *state.Stack, number uint64) *state.StackRevision {
	r := current(p.base, p.stack)
	r.Number, r.Outcome = number, stackspec.Deployed
	if old == nil {
		return r
	}
	keepScale(r, p.base.StackRevision(p.stack, old.Revision))
	var names []string
	for _, s := range query.Drifted(p.base, p.stack) {
		names = append(names, s.Spec.Name)
		if outcome := p.outcomeOf(s); outcome != stackspec.Deployed {
			r.Outcome = outcome
		}
	}
	changes := "changes to " + strings.Join(names, ", ") + " outside a deployment"
	r.Author, r.Message = stackspec.Automatic, changes
	warning := fmt.Sprintf("the earlier state, with the %s, is saved as revision %d", changes, number)
	if discarded := p.discarded(old, names); len(discarded) > 0 {
		warning = fmt.Sprintf("this discards changes that were made outside a deployment (%s); to keep them, add them to the stack's files; "+
			"the earlier state is saved as revision %d", strings.Join(discarded, "; "), number)
	}
	if r.Outcome != stackspec.Deployed {
		warning += fmt.Sprintf("; they have not converged, so only a rollback with --to %d restores them", number)
	}
	p.Out.Warnings = append(p.Out.Warnings, warning)
	if p.back != nil && p.back.Number == old.Revision {
		p.Out.Warnings = append(p.Out.Warnings, "this rollback undoes only those changes; the next one undoes the last deployment")
	}
	return r
}

// discarded names the settings of some services that other commands have changed, and that the plan changes again.
func (p *StackPlan) discarded(stack *state.Stack, names []string) (settings []string) {
	for _, deployed := range p.base.StackRevision(p.stack, stack.Revision).Spec.Services {
		planned := told(p.view(), deployed.Name)
		if planned == nil || !slices.Contains(names, deployed.Name) {
			continue
		}
		live := *told(p.base, deployed.Name)
		byHand := specdiff.ServiceLines(deployed, live)
		undoes := func(l specdiff.Line) bool {
			return slices.ContainsFunc(byHand, func(h specdiff.Line) bool { return h.Path == l.Path && h.Value == l.Value })
		}
		lines := slices.DeleteFunc(specdiff.ServiceLines(live, *planned), func(l specdiff.Line) bool { return !undoes(l) })
		if len(lines) > 0 {
			settings = append(settings, deployed.Name+": "+strings.Join(specdiff.Keys(lines), ", "))
		}
	}
	return settings
}

// keepScale gives r the replica counts and the removed services of the deployed revision. A service
// is often stopped or removed in preparation for a deploy, and a rollback must start it again.
func keepScale(r, deployed *state.StackRevision) {
	for _, s := range deployed.Spec.Services {
		i, found := slices.BinarySearchFunc(r.Spec.Services, s, func(a, b stackspec.Service) int { return strings.Compare(a.Name, b.Name) })
		switch {
		case !found:
			r.Spec.Services = slices.Insert(r.Spec.Services, i, s)
			r.RegistryAuth[s.Name] = deployed.RegistryAuth[s.Name]
		case query.ModeName(s.Mode) == query.ModeName(r.Spec.Services[i].Mode):
			r.Spec.Services[i].Mode = s.Mode
		}
	}
}

// repaired reports whether all services of a failed stack work now, before its controller has noticed.
func (p *StackPlan) repaired(stack *state.Stack) bool {
	broken := func(s *state.Service) bool { return p.outcomeOf(s) != stackspec.Deployed }
	return stack.Phase == stackspec.Failed && !slices.ContainsFunc(slices.Collect(p.base.ServicesOfStack(p.stack)), broken)
}

// outcomeOf says whether the spec of a service works. It is empty if that is not known.
func (p *StackPlan) outcomeOf(s *state.Service) stackspec.Phase {
	progress, _ := query.Judge(p.base, s, p.now)
	stopped := s.Spec.Mode.Replicated != nil && s.Replicas() == 0 && !s.AutoscalePolicy().Applies()
	completed := p.base.Revision(s.ID, s.CompletedRevision)
	switch {
	case query.Deref(s.Rollout).Phase == rollout.Aborted && s.PreviousSpec == nil:
		return stackspec.Deployed // otherwise the next failure would bring back the aborted version
	case progress.Failed:
		return stackspec.Failed
	case progress.Converged && !stopped, query.Deref(s.UpdateStatus).State == swarm.UpdateStateCompleted:
		return stackspec.Deployed
	case completed.DifferenceTo(&s.Spec, p.base.RunOf(s)) != state.Differs:
		return stackspec.Deployed // it has only been scaled since
	}
	return ""
}
