package state

import (
	"slices"
	"time"

	"shoal/api/schedspec"
	"shoal/core/taskstate"
)

const (
	// DefaultHeartbeat is Swarm's, which every cluster stores. It and shorter periods select schedspec.MinOutage.
	DefaultHeartbeat = 5 * time.Second
	// missedHeartbeats is the number of periods after which Swarm marks a node down.
	missedHeartbeats = 3
	// reportWait is how long a node that has returned may take to report which of its tasks have ended.
	reportWait = 30 * time.Second
)

// DownAfter returns how long n may send no heartbeat before it is marked down.
func (v *View) DownAfter(n *Node) time.Duration {
	after := n.DownAfter
	if after == 0 {
		after = v.clusterDownAfter()
	}
	if after <= schedspec.MinOutage {
		return schedspec.MinOutage
	}
	// A failover must not wait for longer than its volume says.
	for p := range v.VolumesOfNode(n.ID) {
		if failover := v.FailoverOf(p); failover != nil {
			after = min(after, failover.After)
		}
	}
	return after
}

func (v *View) clusterDownAfter() time.Duration {
	c := v.Cluster()
	if c == nil || c.Spec.Dispatcher.HeartbeatPeriod <= DefaultHeartbeat {
		return schedspec.MinOutage
	}
	return missedHeartbeats * min(c.Spec.Dispatcher.HeartbeatPeriod, schedspec.MaxOutage/missedHeartbeats)
}

// ReplaceAt returns the time until which the service of t waits for its node, which is down.
// It is zero if the service does not wait.
func (v *View) ReplaceAt(t *Task) time.Time {
	s := v.Service(t.ServiceID)
	if s == nil || s.Scheduling == nil || s.Scheduling.ReplaceAfter == 0 || !v.Stranded(t) || t.Leased() {
		return time.Time{}
	}
	n := v.Node(t.NodeID)
	lastHeartbeat := n.DownSince.Add(-v.DownAfter(n))
	return lastHeartbeat.Add(s.Scheduling.ReplaceAfter)
}

// Stranded reports whether t has started and is still meant to run, on a node that is down but may return.
func (v *View) Stranded(t *Task) bool {
	hasStarted := t.Status.State == taskstate.Starting || t.Status.State == taskstate.Running
	if !hasStarted || t.Desired > taskstate.Complete {
		return false
	}
	n := v.Node(t.NodeID)
	return n != nil && !n.Left && v.NodeGone(n.ID)
}

// ReplacesStranded reports whether the slot of t, which has no node yet, has a stranded task.
func (v *View) ReplacesStranded(t *Task) bool {
	for o := range v.TasksOfSlot(t.ServiceID, t.Slot) {
		if o.SameIteration(t) && v.Stranded(o) {
			return true
		}
	}
	return false
}

// EndedInOutage reports whether t, which has just ended, probably did so while its node was down, as in
// a reboot, or between a backup and its restore. That is no failure of the task. For the task of a job,
// the node itself tells the difference.
func (v *View) EndedInOutage(t *Task) bool {
	n := v.Node(t.NodeID)
	if n == nil || t.Desired != taskstate.Running {
		return false
	}
	endedBefore := func(at time.Time) bool { return t.CreatedAt.Before(at) && t.UpdatedAt.Sub(at).Abs() < reportWait }
	c := v.Cluster()
	return endedBefore(n.ReturnedAt) || c != nil && endedBefore(c.RestoredAt)
}

// Leased reports whether t mounts a volume with failover.
func (t *Task) Leased() bool {
	return slices.ContainsFunc(t.Volumes, func(tv TaskVolume) bool { return tv.Leased })
}

// AllRestarts returns Restarts with those that the task's node has made without a leader.
func (t *Task) AllRestarts() Restarts {
	if history := t.Status.History(); history != nil {
		return Restarts(*history)
	}
	return t.Restarts
}
