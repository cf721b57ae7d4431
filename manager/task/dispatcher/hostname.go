package dispatcher

import (
	"strconv"

	"shoal/core/tasktemplate"
	"shoal/raftstore/state"
)

// hostnameOf returns the hostname that the service gives a task's container, or
// "" if it gives none, and whether that is a stable identity.
func hostnameOf(v *state.View, t *state.Task) (hostname string, identity bool) {
	r := v.Revision(t.ServiceID, t.Revision)
	if r != nil && r.Run != nil && r.Run.Identity != "" && t.Slot > 0 {
		return r.Run.Identity + "-" + strconv.Itoa(t.Slot-1), true
	}
	if r == nil || r.Spec.TaskTemplate.ContainerSpec == nil || r.Spec.TaskTemplate.ContainerSpec.Hostname == "" {
		return "", false
	}
	var s tasktemplate.Scope
	s.Service.ID, s.Service.Name, s.Service.Labels = t.ServiceID, r.Spec.Name, r.Spec.Labels
	s.Task.ID, s.Task.Name, s.Task.Slot = t.ID, containerName(v, t), t.NodeID
	if t.Slot != 0 {
		s.Task.Slot = strconv.Itoa(t.Slot)
	}
	if n := v.Node(t.NodeID); n != nil {
		s.Node.ID, s.Node.Hostname, s.Node.Platform = n.ID, n.Description.Hostname, n.Description.Platform
	}
	hostname, _ = s.Expand(r.Spec.TaskTemplate.ContainerSpec.Hostname) // the worker rejects the task with this error
	return hostname, false
}
