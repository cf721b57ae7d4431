package events

import (
	"strconv"

	"github.com/docker/docker/api/types/events"

	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// actionReadiness is the action of a service event for a running task that has become ready or not ready.
const actionReadiness events.Action = "readiness"

func readinessMessage(v *state.View, c state.Event) (events.Message, bool) {
	old, _ := c.Old.(*state.Task)
	t, _ := c.New.(*state.Task)
	if old == nil || t == nil || old.Status.State != taskstate.Running || t.Status.State != taskstate.Running ||
		old.Status.Available() == t.Status.Available() {
		return events.Message{}, false
	}
	attributes := map[string]string{"task": query.TaskName(v, t), "ready": strconv.FormatBool(t.Status.Available())}
	if s := v.Service(t.ServiceID); s != nil {
		attributes["name"] = s.Spec.Name
	}
	if t.Status.NotReady != "" {
		attributes["message"] = t.Status.NotReady
	}
	return events.Message{
		Type: events.ServiceEventType, Action: actionReadiness, Actor: events.Actor{ID: t.ServiceID, Attributes: attributes},
		Scope: "swarm", Time: t.UpdatedAt.Unix(), TimeNano: t.UpdatedAt.UnixNano(),
	}, true
}
