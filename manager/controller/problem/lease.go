package problem

import (
	"fmt"

	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func leaseCondition(s *state.Service) condition {
	return condition{
		key: "lease/" + s.ID, object: serviceObject(s), stack: stackOf(s),
		summary: "service " + s.Spec.Name + " has been stopped because its lease expired",
	}
}

// leasedVolumes calls visit for each volume with failover, and each service that mounts it.
func leasedVolumes(v *state.View, visit func(*state.PersistentVolume, *state.Service)) {
	for p := range v.PersistentVolumes("") {
		if v.FailoverOf(p) == nil || !p.Live() {
			continue
		}
		for _, s := range binding.Services(v, p) {
			if !query.IsJob(s.Spec.Mode) && !isStopped(s) {
				visit(p, s)
			}
		}
	}
}

// fencedServices finds those that a lease has stopped, and that no failover has started again.
func fencedServices(f facts) (found []condition) {
	leasedVolumes(f.view, func(p *state.PersistentVolume, s *state.Service) {
		c := leaseCondition(s)
		if f.view.Fenced(p) && !hasNoReplicas(s) {
			c.cause = fmt.Sprintf("node %s has not renewed the lease on volume %s", query.NodeName(f.view, p.Location.NodeID), query.VolumeRef(f.view, p))
			c.fix = "shoal why " + s.Spec.Name
			c.grace = nodeGraceFor(f.view.Node(p.Location.NodeID), outageGrace(f, s, serviceGrace))
			found = append(found, c)
		} else if !hasReadyTask(f.view, s) {
			found = append(found, unknown(c.key))
		}
	})
	return found
}

// expiredLeases finds the services that stop while there is no leader. The view still has them running.
func expiredLeases(f facts) (found []condition) {
	q := f.quorum
	leasedVolumes(f.view, func(p *state.PersistentVolume, s *state.Service) {
		c := leaseCondition(s)
		lease := f.view.LeaseOf(p)
		isViewOutdated := f.now.Sub(q.leaderSince) < takeoverTime
		switch {
		case q.hasLeader() && !isViewOutdated && hasReadyTask(f.view, s):
		case q.hasLeader(), lease == nil, !hasReadyTask(f.view, s):
			found = append(found, unknown(c.key))
		default:
			node := query.NodeName(f.view, p.Location.NodeID)
			c.cause = fmt.Sprintf("node %s cannot renew the lease on volume %s without a leader", node, query.VolumeRef(f.view, p))
			if p.Location.NodeID != q.nodeID && q.othersMayHaveLeader() {
				c.summary += ", unless its node reaches the other managers"
			}
			c.grace = lease.Duration
			c.fix = "restore quorum; the service then starts automatically"
			found = append(found, c)
		}
	})
	return found
}
