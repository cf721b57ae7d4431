package query

import (
	"shoal/api"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// messageUnchecked starts like the message of a closed port, which is all that Docker's API carries.
const messageUnchecked = taskstate.MessagePortClosed + "checks on the task's node"

// statusReason returns the reason and the message of a task's status. The port of a new route counts as closed until
// the task's node has reported otherwise.
func statusReason(v *state.View, s *state.Service, t *state.Task) (taskstate.Reason, string) {
	isServing := t.Desired == taskstate.Running && t.Status.Available() && t.Status.Reason == taskstate.NoReason
	isUnchecked := isServing && s.Routed() && t.Status.RouteGeneration < s.RouteGeneration
	if !isUnchecked || v.NodeGone(t.NodeID) {
		return t.Status.Reason, t.Status.Message
	}
	return taskstate.ReasonPortClosed, messageUnchecked
}

// routePortState is the reason of statusReason as clients get it.
func routePortState(v *state.View, t *state.Task) api.RoutePortState {
	switch reason, _ := statusReason(v, v.Service(t.ServiceID), t); reason {
	case taskstate.ReasonPortClosed:
		return api.RoutePortWaiting
	case taskstate.ReasonPortTimeout:
		return api.RoutePortTimedOut
	default:
		return ""
	}
}
