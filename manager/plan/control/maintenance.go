package control

import (
	"maps"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// PlanMaintenance drains a node of the tasks that can run elsewhere. Only one node can be in
// maintenance, so that two operators cannot reboot two managers or replicas at once.
func PlanMaintenance(v *state.View, ref string) ([]state.Change, error) {
	old, err := query.FindNode(v, ref)
	if err != nil {
		return nil, err
	}
	for other := range v.Nodes() {
		if other.Maintenance != "" {
			return nil, apierr.Conflict("node %s is in maintenance; wait for it, or end that with 'shoal node update --availability %s %s'",
				query.NodeName(v, other.ID), other.Maintenance, other.ID)
		}
	}
	n := *old
	n.Maintenance, n.Spec.Availability, n.StartFirst = old.Spec.Availability, swarm.NodeAvailabilityDrain, true
	return []state.Change{state.Put(&n)}, nil
}

// endsMaintenance reports whether an update sets the availability. One that changes nothing is an ordinary drain.
func endsMaintenance(old, spec swarm.NodeSpec) bool {
	return spec.Availability != old.Availability || spec.Role == old.Role && maps.Equal(spec.Labels, old.Labels)
}
