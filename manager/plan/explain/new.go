package explain

import (
	"fmt"

	"shoal/core/taskstate"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// explainNew says what a task waits for that has no addresses yet.
func explainNew(v *state.View, t *state.Task, why *finding) {
	if t.Status.Reason != taskstate.ReasonNoAddress {
		why.Cause = "just created and waiting to be scheduled"
		return
	}
	why.Cause = "network allocation failed: " + t.Status.Err
	r := v.Revision(t.ServiceID, t.Revision)
	if r == nil {
		return
	}
	for _, id := range state.OverlaysOf(&r.Spec) {
		n := v.Network(id)
		if n == nil {
			why.Evidence = append(why.Evidence, "network "+id+" has been removed")
			why.fix("shoal service update --network-rm " + id + " " + r.Spec.Name)
			continue
		}
		all, free := allocator.Room(v, n)
		if n.NodeLocal && all == 0 { // each engine assigns them
			continue
		}
		why.Evidence = append(why.Evidence, fmt.Sprintf("network %s has %d addresses, %d of them free", n.Spec.Name, all, free))
		if free == 0 && len(why.Fixes) == 0 {
			why.fix("scale down services on network " + n.Spec.Name + ", or move them to a larger one: shoal network create --subnet CIDR NETWORK, then shoal service update --network-add NETWORK SERVICE")
		}
	}
	s := v.Service(t.ServiceID)
	if s == nil || s.Revision != t.Revision || len(why.Fixes) > 0 {
		return
	}
	if _, err := allocator.Endpoint(v, s); err != nil {
		why.fix("publish a different port: shoal service update --publish-rm TARGET --publish-add PORT:TARGET " + s.Spec.Name)
	}
}
