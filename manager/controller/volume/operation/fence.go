package operation

import (
	"cmp"
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/manager/controller/oneoff"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	fencePace = 250 * time.Millisecond
	// An attempt is a problem after slowFence, and is given up after fenceTimeout.
	slowFence    = time.Minute
	fenceTimeout = 5 * time.Minute
)

func (pl *Planner) declareOff(p *state.PersistentVolume) string {
	return fmt.Sprintf(`power it off and run "shoal volume rebind %s --node-off"`, pl.ref(p))
}

func (pl *Planner) fenceService(p *state.PersistentVolume) (*state.Service, error) {
	fence := binding.Fence(pl.v, p)
	s, err := control.FenceService(pl.v, fence)
	if err != nil {
		return nil, fixableError{"service " + fence.Service() + " of its fence does not exist", "deploy that service again"}
	}
	return s, nil
}

// checkFence returns why the node of a volume on shared storage must not be fenced.
func (pl *failoverPlanner) checkFence(p *state.PersistentVolume) error {
	if binding.Fence(pl.v, p) == volumespec.FenceDetach {
		return cmp.Or(pl.checkDetach(p), pl.checkSpares(p))
	}
	if _, err := pl.fenceService(p); err != nil {
		return err
	}
	host := binding.Hostname(pl.v, p)
	if pl.v.Node(p.Location.NodeID) == nil {
		return fixableError{"node " + host + " was removed, so its host is not powered off automatically", pl.declareOff(p)}
	}
	return cmp.Or(pl.checkHostname(p), pl.checkSpares(p))
}

func (pl *failoverPlanner) checkSpares(p *state.PersistentVolume) error {
	host := binding.Hostname(pl.v, p)
	for _, spare := range binding.Spares(pl.v, p) {
		if spare.Node == nil {
			cause := fmt.Sprintf("no active node other than %s can run service %s", host, spare.Service.Spec.Name)
			fix := "activate a node that meets the constraints of the service, and of the volume's class"
			if p.Location.Traits().Attachable {
				cause += " and attach its disks"
				fix += ", and runs the CSI driver in the disk's topology, with room for the task's disks"
			}
			return fixableError{cause, fix}
		}
	}
	return nil
}

// checkHostname keeps a fence from powering off another machine, or the same one after it has joined again.
func (pl *failoverPlanner) checkHostname(p *state.PersistentVolume) error {
	host := binding.Hostname(pl.v, p)
	for n := range pl.v.Nodes() {
		if n.ID != p.Location.NodeID && n.Description.Hostname == host && !binding.Down(n) {
			return fixableError{
				fmt.Sprintf("node %s is also named %s, and the fence could power off the wrong host", n.ID, host),
				fmt.Sprintf("rename one of them; if node %s is lost, %s", p.Location.NodeID, pl.declareOff(p)),
			}
		}
	}
	return nil
}

// endUnconfirmedLease handles a node that was lost before it had confirmed its lease. Unlike a promotion, a fence does not rely on the guard.
func (pl *failoverPlanner) endUnconfirmedLease(p *state.PersistentVolume) bool {
	n := pl.v.Node(p.Location.NodeID)
	after := pl.v.FailoverOf(p).After
	isLost := n != nil && binding.Down(n) && pl.now.Sub(n.DownSince) >= after && pl.silence >= after+leaseMargin
	if p.Location.Driver.Local() || !isLost {
		return false
	}
	next := *p
	next.Lease = newLease(pl.v, p, after)
	next.Lease.EndedAt = pl.now.UTC().Round(0)
	pl.put(&next)
	return true
}

// beginFence takes the decision that no renewal undoes, for all volumes that the fence will take from their node.
// A node that is up releases a volume itself.
func (pl *failoverPlanner) beginFence(p *state.PersistentVolume) {
	if !down(pl.v, p.Location.NodeID) {
		return
	}
	method := binding.Fence(pl.v, p)
	for m := range pl.v.VolumesOfNode(p.Location.NodeID) {
		isTaken := m.ID == p.ID || method != volumespec.FenceDetach && binding.Fence(pl.v, m) == method
		if pl.v.FenceOf(m) != nil || !isTaken {
			continue
		}
		next := *m
		next.Fence = &state.VolumeFence{NodeID: p.Location.NodeID, Epoch: pl.v.Cluster().Era, Index: pl.v.Index()}
		next.FailoverProblem = ""
		next.FailoverFix = ""
		pl.put(&next)
	}
}

// checkQuorum keeps a fence from powering off a manager that has returned, if the cluster needs it for a leader.
func (pl *failoverPlanner) checkQuorum(p *state.PersistentVolume) error {
	target := pl.v.Node(p.Location.NodeID)
	if binding.Down(target) || !pl.isVoter(target) {
		return nil
	}
	voters := 0
	remaining := 0
	for n := range pl.v.Nodes() {
		if !pl.isVoter(n) {
			continue
		}
		voters++
		if n.ID != target.ID && n.Connected() {
			remaining++
		}
	}
	if remaining > voters/2 {
		return nil
	}
	cause := fmt.Sprintf("node %s has returned, and its fence waits because the managers would lose their quorum without it", binding.Hostname(pl.v, p))
	return fixableError{cause, "start the managers that are down"}
}

func (pl *failoverPlanner) isVoter(n *state.Node) bool {
	isManager := n.Spec.Role == swarm.NodeRoleManager
	if !isManager || pl.peers == nil {
		return isManager
	}
	peer := query.PeerOf(pl.peers(), n.ID)
	return peer != nil && !peer.Standby
}

// fence plans the next step of a fence that has begun. It returns a new problem, or nil to keep the last one.
func (pl *failoverPlanner) fence(p *state.PersistentVolume) error {
	method := binding.Fence(pl.v, p)
	if method == volumespec.FenceDetach {
		return pl.fenceByDetaching(p)
	}
	parent, err := pl.fenceService(p)
	if err != nil {
		return err
	}
	attempt := oneoff.FenceAttempt(pl.v, parent, p.Location.NodeID)
	if attempt == nil {
		return pl.startAttempt(p, parent)
	}
	outcome := oneoff.FenceOutcome(pl.v, attempt)
	age := pl.now.Sub(attempt.CreatedAt)
	failure := fixableError{fix: "shoal service logs " + attempt.Spec.Name}
	prefix := fmt.Sprintf("the fence %s of node %s ", method, binding.Hostname(pl.v, p))
	switch {
	case outcome.HasSucceeded && oneoff.FenceCovers(pl.v, attempt, p) && !pl.isAboutToGoDown(p, outcome.EndedAt):
		pl.release(p, method)
		return nil
	case outcome.HasSucceeded, outcome.EndedAt.IsZero() && age < slowFence:
		return nil
	case outcome.EndedAt.IsZero():
		failure.cause = prefix + "has not finished: " + outcome.Message
	default:
		failure.cause = prefix + "has failed, and is tried again: " + outcome.Message
	}
	isOver := age >= fenceTimeout || !outcome.EndedAt.IsZero() && pl.now.Sub(outcome.EndedAt) >= failoverPause
	if isOver {
		pl.changes = append(pl.changes, state.Delete(state.KindService, attempt.ID))
	}
	return failure
}

// isAboutToGoDown reports whether a node that had returned before it was fenced could get the task again.
func (pl *failoverPlanner) isAboutToGoDown(p *state.PersistentVolume, fencedAt time.Time) bool {
	n := pl.v.Node(p.Location.NodeID)
	return !binding.Down(n) && pl.now.Sub(fencedAt) < pl.v.DownAfter(n)+leaseMargin
}

// startAttempt fences one node at a time, and none during a mass failure.
func (pl *failoverPlanner) startAttempt(p *state.PersistentVolume, parent *state.Service) error {
	if pl.suspended {
		return errSuspended
	}
	if err := cmp.Or(pl.checkHostname(p), pl.checkQuorum(p)); err != nil {
		return err
	}
	for s := range pl.v.OneOffs() {
		if s.OneOff.Fence != nil && oneoff.FenceOutcome(pl.v, s).EndedAt.IsZero() {
			return nil
		}
	}
	target := oneoff.FenceTarget{
		NodeID: p.Location.NodeID, Hostname: binding.Hostname(pl.v, p), Addr: query.Deref(pl.v.Node(p.Location.NodeID)).Status.Addr,
	}
	for _, spare := range binding.Spares(pl.v, p) {
		if spare.Service == parent && spare.Node != nil {
			target.PreparedNodeID = spare.Node.ID
		}
	}
	changes, err := oneoff.PlanFence(pl.v, parent, binding.DeriveID(pl.seed, "fence"), target, pl.now)
	if err != nil {
		return fmt.Errorf("cannot run service %s as the fence: %w", parent.Spec.Name, err)
	}
	pl.changes = append(pl.changes, changes...)
	return nil
}

// release lets any node take a volume whose node cannot write any more.
func (pl *failoverPlanner) release(p *state.PersistentVolume, method volumespec.Fence) {
	next := binding.Released(p)
	next.FailoverProblem = ""
	next.FailoverFix = ""
	next.LastFailover = &volumespec.FailoverRecord{At: pl.now.UTC().Round(0), From: binding.Hostname(pl.v, p), Fence: method}
	pl.changes = append(pl.changes, binding.EndTasksOnNode(pl.v, p, pl.now)...)
	isFenced := func(nodeID string) bool { return nodeID == p.Location.NodeID }
	pl.changes = append(pl.changes, binding.DetachPoweredOff(pl.v, p, isFenced)...)
	pl.put(next)
}
