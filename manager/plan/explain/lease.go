package explain

import (
	"fmt"
	"slices"
	"strings"

	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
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

// explainFence says what a fence that has begun is waiting for, and lists the ways out if it fails.
func explainFence(v *state.View, p *state.PersistentVolume, why *finding) {
	if p.FailoverProblem == "" {
		why.fix("wait until " + fenceEffect(v, p))
		return
	}
	why.fix(p.FailoverFix)
	if binding.Down(v.Node(p.Location.NodeID)) {
		waysWithoutNode(v, p, why)
		return
	}
	if len(v.AwaitingFence(p.Location.NodeID)) > 0 {
		why.fix(cancelFence(v, p.Location.NodeID))
	}
}

// cancelFence returns the commands that keep a node from being powered off.
func cancelFence(v *state.View, nodeID string) string {
	var commands []string
	for _, p := range v.AwaitingFence(nodeID) {
		commands = append(commands, "shoal volume update --failover none "+p.Name)
	}
	slices.Sort(commands)
	return strings.Join(slices.Compact(commands), " && ") + " # the node is back: continue without powering it off"
}

// fenceText is for a node that is to be powered off, and otherwise "".
func fenceText(v *state.View, n *state.Node) string {
	volumes := v.AwaitingFence(n.ID)
	if len(volumes) == 0 {
		return ""
	}
	return "it is to be powered off by the fence of volume " + query.VolumeRef(v, volumes[0]) + ", and gets no new tasks"
}
