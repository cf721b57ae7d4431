package dispatcher

import (
	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/api/tasklog"
	"shoal/raftstore/state"
)

// logOwner says whose the logs of a revision are. Those of a Git source's own service belong to no stack.
func logOwner(v *state.View, r *state.Revision) (owner tasklog.Owner) {
	if r.Spec.Labels[gitspec.Label] != "" {
		return owner
	}
	owner.Stack = r.Spec.Labels[stackspec.Label]
	if stack := v.Stack(owner.Stack); stack != nil {
		owner.StackCreatedAt = stack.CreatedAt
	}
	if s := v.Service(r.ServiceID); s != nil && s.OneOff.IsRun() {
		owner.RunOfID = s.OneOff.ServiceID
		owner.RunOf = s.Spec.Labels[stackspec.OneOffLabel]
	}
	return owner
}
