package orchestrator

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/manager/orchestrator/update"
	"shoal/raftstore/state"
)

// withPortRollback returns the service by whose policy an update is judged. A new task that does not
// listen causes a rollback instead of a pause, which is the default and would leave the routes without a task.
// A stack's deploy decides for itself whether to roll back.
func (p *planner) withPortRollback(slots []update.Slot) *state.Service {
	hasMissed := func(s update.Slot) bool { return slices.ContainsFunc(s.Made, (*state.Task).MissedPortCheck) }
	config := update.Config(p.svc)
	if config.FailureAction != swarm.UpdateFailureActionPause || !slices.ContainsFunc(slots, hasMissed) {
		return p.svc
	}
	stack := p.view.Stack(p.svc.Spec.Labels[stackspec.Label])
	if stack != nil && stack.Phase != stackspec.Deployed && stack.Phase != stackspec.RolledBack {
		return p.svc
	}
	s := *p.svc
	config.FailureAction = swarm.UpdateFailureActionRollback
	s.Spec.UpdateConfig = &config
	return &s
}
