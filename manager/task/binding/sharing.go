package binding

import (
	"slices"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// SharedWith returns the names of the other services whose tasks on p a task does not wait for when they stop.
func SharedWith(v *state.View, t *state.Task, p *state.PersistentVolume) (names []string) {
	for o := range v.TasksOfVolume(p.ID) {
		r := v.Revision(o.ServiceID, o.Revision)
		if r != nil && !slices.Contains(names, r.Spec.Name) && shares(v, t, o, p) {
			names = append(names, r.Spec.Name)
		}
	}
	return names
}

// shares reports whether t and o belong to two services that write to p side by side. Otherwise t may be
// taking over from o, as after a rename.
func shares(v *state.View, t, o *state.Task, p *state.PersistentVolume) bool {
	if t.ServiceID == o.ServiceID {
		return false
	}
	return keepsWriting(v, o, p) || hasWrittenBeside(v, t.ServiceID, o, p)
}

// keepsWriting reports whether the service of o will write to p after o has ended.
func keepsWriting(v *state.View, o *state.Task, p *state.PersistentVolume) bool {
	s := v.Service(o.ServiceID)
	if s == nil || s.Stopped || replicas(&s.Spec) == 0 || !allows(&s.Spec, v.Node(o.NodeID)) {
		return false
	}
	return slices.ContainsFunc(DataMounts(v, &s.Spec), func(m Mount) bool { return m.Source == p.Name && !m.ReadOnly })
}

// hasWrittenBeside reports whether a service has had a writer on p while o was running.
// It looks at the node of o only, so that the times come from one clock.
func hasWrittenBeside(v *state.View, serviceID string, o *state.Task, p *state.PersistentVolume) bool {
	if o.Status.State != taskstate.Running {
		return false
	}
	for t := range v.TasksOfService(serviceID) {
		if t.NodeID != o.NodeID || !Writes(t, p) {
			continue
		}
		hasEndedSince := t.Status.State.Terminal() && t.Status.ContainerID != "" && t.Status.At.After(o.Status.At)
		if t.Status.State == taskstate.Running || hasEndedSince {
			return true
		}
	}
	return false
}
