package events

import (
	"github.com/docker/docker/api/types/events"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

// backupMessage reports an operation on a repository that has failed. A missed run is recorded as one.
func backupMessage(c state.Event) (events.Message, bool) {
	old, _ := c.Old.(*state.VolumeOperation)
	op, _ := c.New.(*state.VolumeOperation)
	if op == nil || op.Repository == nil || op.Error == "" || op.Error == state.Superseded || old != nil && old.Done {
		return events.Message{}, false
	}
	actor := events.Actor{ID: op.ID, Attributes: map[string]string{
		"name": volumespec.ClusterState, "repository": op.Repository.Name, "error": op.Error,
	}}
	if len(op.Parts) > 0 {
		actor.ID, actor.Attributes["name"] = op.Parts[0].VolumeID, op.Parts[0].Ref
	}
	return events.Message{
		Type: events.VolumeEventType, Action: events.Action(op.Type + "-failed"), Actor: actor,
		Scope: "swarm", Time: op.UpdatedAt.Unix(), TimeNano: op.UpdatedAt.UnixNano(),
	}, true
}
