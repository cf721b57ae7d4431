package migrate

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// defaultPauses removes a pause that no user has chosen from the first service that has one. The revisions
// that describe the service change too, so that it does not count as drifted, and a rollback does not restore the pause.
func defaultPauses(v *state.View) []state.Change {
	for s := range v.Services() {
		if !s.DefaultFailureAction {
			continue
		}
		next := *s
		next.DefaultFailureAction = false
		removePause(&next.Spec)
		changes := []state.Change{state.Put(&next)}
		if r := v.Revision(s.ID, s.Revision); r != nil {
			revision := *r
			removePause(&revision.Spec)
			changes = append(changes, state.Put(&revision))
		}
		return append(changes, deployedPause(v, s)...)
	}
	return nil
}

func deployedPause(v *state.View, s *state.Service) []state.Change {
	stack := v.Stack(s.Spec.Labels[stackspec.Label])
	if stack == nil {
		return nil
	}
	r := v.StackRevision(stack.Name, stack.Revision)
	if r == nil {
		return nil
	}
	next := *r
	next.Spec.Services = slices.Clone(r.Spec.Services)
	for i := range next.Spec.Services {
		if deployed := &next.Spec.Services[i]; deployed.Name == s.Spec.Name {
			removePause(&deployed.ServiceSpec)
		}
	}
	return []state.Change{state.Put(&next)}
}

func removePause(spec *swarm.ServiceSpec) {
	if spec.UpdateConfig != nil && spec.UpdateConfig.FailureAction == swarm.UpdateFailureActionPause {
		spec.UpdateConfig = new(*spec.UpdateConfig)
		spec.UpdateConfig.FailureAction = ""
	}
}
