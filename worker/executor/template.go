package executor

import (
	"strconv"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/tasktemplate"
)

// Node is what tasks may know of the node that they run on.
type Node struct {
	ID       string
	Hostname string
	Platform swarm.Platform
}

func scopeOf(t assignment.Task, n Node) tasktemplate.Scope {
	var s tasktemplate.Scope
	s.Service.ID, s.Service.Name, s.Service.Labels = t.ServiceID, t.ServiceName, t.Spec.ServiceLabels
	s.Node = n
	s.Task.ID, s.Task.Name, s.Task.Slot = t.ID, containerName(t, n.ID), slotName(t, n.ID)
	return s
}

// slotName is the task's slot, or the node for services that have no slots.
func slotName(t assignment.Task, nodeID string) string {
	if t.Slot == 0 {
		return nodeID
	}
	return strconv.Itoa(t.Slot)
}

func containerName(t assignment.Task, nodeID string) string {
	return t.ServiceName + "." + slotName(t, nodeID) + "." + t.ID
}
