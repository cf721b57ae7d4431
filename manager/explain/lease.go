package explain

import (
	"fmt"

	"shoal/manager/binding"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// explainLease explains a task that keeps its place on a down node until its lease ends.
func explainLease(v *state.View, t *state.Task, why *finding) bool {
	if !v.HasLease(t) || !v.NodeGone(t.NodeID) {
		return false
	}
	for _, tv := range t.Volumes {
		p := v.PersistentVolume(tv.VolumeID)
		if lease := v.LeaseOf(p); lease != nil {
			why.Cause = fmt.Sprintf("node %s is down, and the task may still run there: a failover of volume %s waits for its lease of %s to end",
				v.Hostname(t.NodeID), query.VolumeRef(v, p), lease.Duration)
			why.Evidence = append(why.Evidence, volumeText(v, p))
		}
	}
	lateNode(v, t, why)
	return true
}

// explainFence lists the ways out of a fence that fails.
func explainFence(v *state.View, p *state.PersistentVolume, why *finding) {
	if p.FailoverFix != "" {
		why.fix(p.FailoverFix)
	}
	if binding.Down(v.Node(p.Location.NodeID)) {
		waysWithoutNode(v, p, why)
		return
	}
	why.fix("shoal volume update --failover none " + p.Name + " # the node is back: continue without powering it off")
}
