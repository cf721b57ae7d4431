package orchestrator

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/manager/orchestrator/update"
	"shoal/raftstore/state"
)

// withPortRollback returns the service by whose policy an update is judged. If it has none, a new task
// that does not listen causes a rollback, because a pause would leave the routes without a task.
// A stack's deploy decides for itself whether to roll back.
func (p *planner) withPortRollback(slots []update.Slot) *state.Service {
	hasMissed := func(s update.Slot) bool { return slices.ContainsFunc(s.Made, (*state.Task).MissedPortCheck) }
	if p.svc.Spec.UpdateConfig != nil || !slices.ContainsFunc(slots, hasMissed) {
		return p.svc
	}
	stack := p.view.Stack(p.svc.Spec.Labels[stackspec.Label])
	if stack != nil && stack.Phase != stackspec.Deployed && stack.Phase != stackspec.RolledBack {
		return p.svc
	}
	s := *p.svc
	s.Spec.UpdateConfig = &swarm.UpdateConfig{Parallelism: 1, FailureAction: swarm.UpdateFailureActionRollback}
	return &s
}
