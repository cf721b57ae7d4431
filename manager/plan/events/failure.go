package events

import (
	"cmp"
	"maps"
	"strconv"

	"github.com/docker/docker/api/types/events"

	"shoal/raftstore/state"
)

// failureMessage reports a record of the failure history, without its log lines.
func failureMessage(stored *state.Failure) events.Message {
	f := stored.Record
	attributes := map[string]string{
		"name": cmp.Or(f.Service, f.Stack), "task": f.TaskID, "node": f.Node, "container": f.Container, "message": f.Message,
	}
	if f.ExitCode != 0 {
		attributes["exitCode"] = strconv.Itoa(f.ExitCode)
	}
	maps.DeleteFunc(attributes, func(_, value string) bool { return value == "" })
	return events.Message{
		Type: "failure", Action: events.Action(f.Kind), Actor: events.Actor{ID: cmp.Or(f.ServiceID, f.Stack), Attributes: attributes},
		Scope: "swarm", Time: stored.CreatedAt.Unix(), TimeNano: stored.CreatedAt.UnixNano(),
	}
}
