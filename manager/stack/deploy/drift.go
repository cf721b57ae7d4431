package deploy

import (
	"fmt"
	"slices"
	"strings"

	"shoal/api/stackspec"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// recordDrift returns a revision with what other commands have made of the stack, or nil if
// they have changed nothing. Without it, a failed deploy would roll back past a hotfix.
func (p *StackPlan) recordDrift(old *state.Stack, number uint64) *state.StackRevision {
	var drifted []*state.Service
	if old != nil && (old.Phase == stackspec.Deployed || old.Phase == stackspec.RolledBack) {
		drifted = query.Drifted(p.base, p.stack)
	}
	if old != nil && len(drifted) == 0 {
		return nil
	}
	r := current(p.base, p.stack)
	r.Number, r.Outcome = number, stackspec.Deployed
	switch {
	case len(r.Spec.Services) == 0:
		return nil
	case old == nil: // deployed with "docker stack"
		return r
	}
	keepScale(r, p.base.StackRevision(p.stack, old.Revision))
	var names []string
	for _, s := range drifted {
		names = append(names, s.Spec.Name)
		switch progress, _ := query.Judge(p.base, s, p.now); {
		case progress.Failed:
			r.Outcome = stackspec.Failed
		case r.Outcome == stackspec.Deployed && (!progress.Converged || stopped(s)):
			r.Outcome = ""
		}
	}
	changes := "changes to " + strings.Join(names, ", ") + " outside a deployment"
	if p.base.HasLevel(state.LevelAuthors) {
		r.Author, r.Message = stackspec.Automatic, changes
	}
	p.Out.Warnings = append(p.Out.Warnings, fmt.Sprintf("the %s are saved as revision %d", changes, number))
	if p.back != nil && p.back.Number == old.Revision {
		p.Out.Warnings = append(p.Out.Warnings, "this rollback undoes only those changes; the next one undoes the last deployment")
	}
	return r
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

// stopped reports whether a service was scaled to 0 by hand, so that its spec may never have run.
func stopped(s *state.Service) bool {
	return s.Spec.Mode.Replicated != nil && s.Replicas() == 0 && !s.AutoscalePolicy().Applies()
}
