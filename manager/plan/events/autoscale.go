package events

import (
	"strconv"

	"github.com/docker/docker/api/types/events"

	"shoal/raftstore/state"
)

// actionAutoscale is the action of a service event that reports a scaling decision.
const actionAutoscale events.Action = "autoscale"

func scalingMessage(o *state.ScalingDecision) events.Message {
	d := o.Decision
	attributes := map[string]string{"name": o.Service, "decision": string(d.Action)}
	note(attributes, "replicas", strconv.Itoa(d.From), strconv.Itoa(d.To))
	for key, text := range map[string]string{"limit": d.Limit, "message": d.Message} {
		if text != "" {
			attributes[key] = text
		}
	}
	return events.Message{
		Type: events.ServiceEventType, Action: actionAutoscale, Actor: events.Actor{ID: o.ServiceID, Attributes: attributes},
		Scope: "swarm", Time: o.CreatedAt.Unix(), TimeNano: o.CreatedAt.UnixNano(),
	}
}
