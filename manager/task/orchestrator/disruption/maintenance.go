package disruption

import (
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/schedspec"
	"shoal/core/taskstate"
	"shoal/internal/text/constraint"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// Spared reports whether t stays on its node although that is drained for maintenance.
func Spared(v *state.View, t *state.Task) bool {
	n, s := v.Node(t.NodeID), v.Service(t.ServiceID)
	if n == nil || s == nil || n.Maintenance == "" || v.NodeGone(n.ID) {
		return false
	}
	_, tainted := s.Scheduling.Untolerated(n.Taints, schedspec.NoExecute)
	return !tainted && Pinned(v, t)
}

// Pinned reports whether t is meant to run, and has local data, or disks or placement rules that fit no other available node.
func Pinned(v *state.View, t *state.Task) bool {
	s := v.Service(t.ServiceID)
	if s == nil || t.Desired > taskstate.Complete || t.Status.State < taskstate.Assigned {
		return false
	}
	if len(LocalVolumes(v, t)) > 0 {
		return true
	}
	var constraints []constraint.Constraint
	if p := s.Spec.TaskTemplate.Placement; p != nil {
		constraints, _ = constraint.Parse(p.Constraints) // validated
	}
	terms := s.Scheduling.RequiredNodes()
	for n := range v.Nodes() {
		_, tainted := s.Scheduling.Untolerated(n.Taints, schedspec.NoSchedule, schedspec.NoExecute)
		available := n.Status.State == swarm.NodeStateReady && n.Spec.Availability == swarm.NodeAvailabilityActive
		isOpen := n.ID != t.NodeID && available && !tainted
		if isOpen && constraint.MatchAll(constraints, n.Facts()) && terms.Match(n.Facts()) && binding.DisksFit(v, t, n) {
			return false
		}
	}
	return true
}

// LocalVolumes returns the IDs of the volumes that t has on its node's disk.
func LocalVolumes(v *state.View, t *state.Task) (ids []string) {
	for _, mounted := range t.Volumes {
		if p := v.PersistentVolume(mounted.VolumeID); p != nil && p.Location.Driver.Local() {
			ids = append(ids, p.ID)
		}
	}
	return ids
}
