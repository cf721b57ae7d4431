package operation

import (
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	// finalRefreshPause follows a failed refresh on a drained node, whose operator is waiting for it.
	finalRefreshPause = 15 * time.Second
	// restartWait is how long a volume waits for its node after the whole cluster has restarted.
	restartWait = 5 * time.Minute
	// electionSlack allows for sessions that were recorded just before this controller started.
	electionSlack = 2 * time.Second
)

// finalRefreshAt returns when to copy the last writes of the tasks that a drain has stopped.
func (pl *Planner) finalRefreshAt(p *state.PersistentVolume) (at time.Time, isNeeded bool) {
	if p.IdleSince.IsZero() || !binding.NeedsFinalRefresh(pl.v, p) {
		return at, false
	}
	if failed := binding.FailedFinalRefresh(pl.v, p); failed != nil {
		return failed.UpdatedAt.Add(finalRefreshPause), true
	}
	return p.IdleSince.Add(time.Millisecond), true // it must begin after that instant
}

// drainedLocation returns the next value of p.DrainedLocation. The drain of a node that is
// already lost is no planned work, and must not prevent a failover.
func drainedLocation(v *state.View, p *state.PersistentVolume) string {
	n := v.Node(p.Location.NodeID)
	isAlive := n.Connected() || ready(n) && n.Restarting
	switch {
	case !p.Location.Driver.Local():
		return ""
	case binding.Drained(v, p) && isAlive:
		return p.Location.ID
	case p.DrainedLocation != p.Location.ID:
		return ""
	case n.Connected() && (v.VolumeHasTasks(p) || binding.StandbyIsCurrent(v, p)):
		return ""
	}
	return p.DrainedLocation
}

// wasDrained reports whether planned work has stopped the tasks of a volume, or is about to.
func wasDrained(v *state.View, p *state.PersistentVolume) bool {
	return p.Location.ID != "" && drainedLocation(v, p) == p.Location.ID
}

// losesNothing reports whether the standby copy of a drained volume has all writes, whatever its age.
func losesNothing(v *state.View, p *state.PersistentVolume) bool {
	return wasDrained(v, p) && binding.StandbyIsCurrent(v, p)
}

// errLacksLastWrites is the problem of a drained volume whose standby copy is not current.
func (pl *Planner) errLacksLastWrites(p *state.PersistentVolume) error {
	host := binding.Hostname(pl.v, p)
	cause := fmt.Sprintf("node %s was drained, and the standby copy lacks the last writes%s", host, refreshFailure(pl.v, p))
	if !pl.v.Node(p.Location.NodeID).Connected() {
		return fixableError{cause, pl.startOrPromote(p)}
	}
	return fixableError{cause, fmt.Sprintf(`keep node %s running until its tasks have stopped and the copy is refreshed, or run "shoal volume move %s"`,
		host, pl.ref(p))}
}

func (pl *Planner) startOrPromote(p *state.PersistentVolume) string {
	if !p.Location.Driver.Local() {
		return fmt.Sprintf("start node %s, or %s", binding.Hostname(pl.v, p), pl.declareOff(p))
	}
	return fmt.Sprintf(`start node %s, or give up the writes since the last refresh with "shoal volume promote %s"`,
		binding.Hostname(pl.v, p), pl.ref(p))
}

// restartedAt returns when the whole cluster restarted, if a volume's node has not renewed its lease since.
func (pl *failoverPlanner) restartedAt(p *state.PersistentVolume) time.Time {
	lease := pl.v.LeaseOf(p)
	if lease == nil {
		return time.Time{}
	}
	endedBefore := !lease.EndedAt.IsZero() && lease.EndedAt.Before(pl.termStart)
	isRecent := pl.now.Sub(pl.termStart) < restartWait
	if isRecent && !pl.hasRenewed && !endedBefore && managersRestarted(pl.v, p.Location.NodeID, pl.termStart) {
		return pl.termStart.UTC().Round(0)
	}
	return lease.RestartedAt
}

// managersRestarted reports whether most of the managers that are up have started while there was
// no leader. After an ordinary election, an earlier leader has recorded their starts.
func managersRestarted(v *state.View, lostNodeID string, termStart time.Time) bool {
	restarted, survived := 0, 0
	for n := range v.Nodes() {
		switch {
		case n.ID == lostNodeID || n.Spec.Role != swarm.NodeRoleManager || !n.Connected():
		case n.BootedAt.After(termStart.Add(-electionSlack)):
			restarted++
		default:
			survived++
		}
	}
	return restarted > survived
}

// checkRestart delays a failover while hosts are still booting, as after a power cut.
func (pl *failoverPlanner) checkRestart(p *state.PersistentVolume) error {
	until := pl.restartedAt(p).Add(restartWait)
	if !pl.now.Before(until) || losesNothing(pl.v, p) {
		return nil
	}
	cause := fmt.Sprintf("the cluster has restarted, so it waits for node %s until %s", binding.Hostname(pl.v, p), until.UTC().Format(time.RFC3339))
	return fixableError{cause, pl.startOrPromote(p)}
}

// recordOutage stores what a later leader must know of a drain or a restart, and reports whether that is new.
func (pl *failoverPlanner) recordOutage(p *state.PersistentVolume) bool {
	next := *p
	next.DrainedLocation = drainedLocation(pl.v, p)
	if lease, at := pl.v.LeaseOf(p), pl.restartedAt(p); lease != nil && !at.Equal(lease.RestartedAt) {
		next.Lease = new(*lease)
		next.Lease.RestartedAt = at
	}
	if next.DrainedLocation == p.DrainedLocation && next.Lease == p.Lease {
		return false
	}
	pl.put(&next)
	return true
}
