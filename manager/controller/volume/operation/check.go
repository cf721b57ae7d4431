package operation

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// errSuperseded ends a background operation that is in the way of a user's.
var errSuperseded = errors.New(state.Superseded)

// obstacle returns why an operation's current step cannot continue or be recorded. The
// error is ErrUnavailable if it may pass.
func obstacle(v *state.View, op *state.VolumeOperation) error {
	if op.Drain != nil {
		return drainObstacle(v, op)
	}
	if op.Step == stepStart || clusterWide(op) {
		return nil
	}
	if precedesChange(op) && !isPrepared(v.Task(op.Change.TaskID)) {
		return errCalledOff
	}
	for _, part := range op.Parts {
		if err := volumeObstacle(v, op, part); err != nil {
			return err
		}
	}
	for _, nodeID := range nodesOf(op) {
		if v.Node(nodeID) == nil {
			return fmt.Errorf("node %s has left the cluster", nodeID)
		}
		if down(v, nodeID) {
			return apierr.Unavailable("node %s is down", query.HostnameOf(v, nodeID))
		}
	}
	return nil
}

// nodesOf returns the nodes that the current step needs.
func nodesOf(op *state.VolumeOperation) []string {
	from, to := op.Parts[0].From.NodeID, op.Parts[0].To.NodeID
	switch {
	case op.Type == typeStackClone:
		return targetNodes(op)
	case op.Type == typeSnapshot || op.Step == stepSnapshot || op.Step == stepUpload || op.Step == stepFiles:
		return []string{from}
	case op.Step == stepCopy || op.Type == typeMove:
		return []string{from, to}
	}
	return []string{to}
}

func volumeObstacle(v *state.View, op *state.VolumeOperation, part state.VolumePart) error {
	p := v.PersistentVolume(part.VolumeID)
	if p == nil || !p.Live() {
		return fmt.Errorf("volume %s was removed", part.Ref)
	}
	if op.Type == typeVerify { // it does not touch the volume's data
		return nil
	}
	if other := v.VolumeOperation(p.Operation); op.Background && (p.Location.ID != part.LocationID || other != nil && replaces(other)) {
		return errSuperseded
	}
	if other := v.VolumeOperation(p.Operation); op.Type == typeBackup && other != nil && other.Type == typePromote {
		return errSuperseded
	}
	if p.Location.ID != part.LocationID || !op.Background && p.Operation != op.ID {
		return fmt.Errorf("volume %s was rebound", part.Ref)
	}
	if op.Failover && !v.Fenced(p) {
		return fmt.Errorf("volume %s stays on its node, which has returned, or failover was turned off", part.Ref)
	}
	if op.Step == stepSnapshot || op.Type == typeMove {
		if err := sourceObstacle(v, op, part.From); err != nil {
			return err
		}
	}
	if !replaces(op) {
		return nil
	}
	return targetObstacle(v, op, p, part.To)
}

// volumeAt returns the volume that has a location, or nil. It prefers a live one.
func volumeAt(v *state.View, l volumespec.Location) (found *state.PersistentVolume) {
	volumes := v.PersistentVolumes("")
	if l.Driver.Local() {
		volumes = v.VolumesOfNode(l.NodeID)
	}
	for p := range volumes {
		if p.Location.ID == l.ID && (found == nil || !found.Live()) {
			found = p
		}
	}
	return found
}

func sourceObstacle(v *state.View, op *state.VolumeOperation, from volumespec.Location) error {
	p := volumeAt(v, from)
	switch {
	case p == nil || !p.Live():
		return errors.New("the source volume was removed or replaced")
	case p.Phase == volumespec.Lost:
		return fmt.Errorf("volume %s is lost", query.VolumeRef(v, p))
	case op.Type == typeStackClone: // it pauses the writers on all nodes
	case slices.ContainsFunc(safeguard.WriterNodes(v, p), func(nodeID string) bool { return nodeID != from.NodeID }):
		return fmt.Errorf("volume %s got a writer on another node, so the copy would not be consistent", query.VolumeRef(v, p))
	}
	return nil
}

func targetObstacle(v *state.View, op *state.VolumeOperation, p *state.PersistentVolume, to volumespec.Location) error {
	n, host := v.Node(to.NodeID), query.HostnameOf(v, to.NodeID)
	if s := standbyCopy(v, p.ID, standbyComplete); op.Type == typePromote && (s == nil || s.Location.ID != to.ID) {
		return errors.New("the standby copy was removed")
	}
	if to.Driver.Local() && nameTaken(v, p, to.NodeID) {
		return fmt.Errorf("node %s now has another volume named %s", host, p.Name)
	}
	if n != nil && to.Driver.Local() && to.NodeID != p.Location.NodeID {
		for _, s := range users(v, p) {
			if !global(s) && !binding.Admits(s, n) {
				return fmt.Errorf("the placement of service %s no longer allows node %s", s.Spec.Name, host)
			}
		}
	}
	if op.Type != typeMove {
		return nil
	}
	if n != nil && n.Spec.Availability != swarm.NodeAvailabilityActive {
		return fmt.Errorf("the availability of node %s changed to %s", host, n.Spec.Availability)
	}
	return groupObstacle(v, op, p, to)
}

// groupObstacle keeps a move from separating volumes that have come to share a task.
func groupObstacle(v *state.View, op *state.VolumeOperation, p *state.PersistentVolume, to volumespec.Location) error {
	staysOnNode := to.NodeID == p.Location.NodeID
	if op.Step != stepFinal || staysOnNode {
		return nil
	}
	for _, member := range group(v, p) {
		if member.Operation != op.ID {
			return fmt.Errorf("volume %s now shares a task with %s: move it again to take both", query.VolumeRef(v, member), query.VolumeRef(v, p))
		}
	}
	return nil
}

func drainObstacle(v *state.View, op *state.VolumeOperation) error {
	n := v.Node(op.Drain.NodeID)
	switch {
	case n == nil:
		return errors.New("the node has left the cluster")
	case n.Spec.Availability == swarm.NodeAvailabilityActive:
		return fmt.Errorf("node %s was made active again", query.HostnameOf(v, n.ID))
	}
	for _, move := range movesOf(v, op) {
		if move.Error != "" {
			return fmt.Errorf("node %s was not drained, because the move of %s failed: %s", query.HostnameOf(v, n.ID), move.Parts[0].Ref, move.Error)
		}
	}
	if !moved(v, op) {
		return nil
	}
	if left := toEvacuate(v, n.ID); len(left) > 0 {
		return fmt.Errorf("node %s still has volume %s: drain it with its data again", query.HostnameOf(v, n.ID), query.VolumeRef(v, left[0]))
	}
	return nil
}

// moved reports whether all moves of a drain have finished.
func moved(v *state.View, drain *state.VolumeOperation) bool {
	return !slices.ContainsFunc(movesOf(v, drain), func(move *state.VolumeOperation) bool { return !move.Done })
}

// stopped reports whether no task uses the volumes. Only a move needs the last writes of
// a task on a node that is down, and only if that is its source.
func stopped(v *state.View, op *state.VolumeOperation) bool {
	for _, part := range op.Parts {
		for t := range v.TasksOfVolume(part.VolumeID) {
			if op.Type == typeMove && t.NodeID == part.From.NodeID || !down(v, t.NodeID) && !fencedOff(v, t, part) {
				return false
			}
		}
	}
	return !awaitsLease(v, op)
}

// started reports whether the new locations are in use, or have been replaced again.
func started(v *state.View, op *state.VolumeOperation) bool {
	for _, part := range op.Parts {
		switch p := v.PersistentVolume(part.VolumeID); {
		case p == nil || !p.Live() || p.Held || p.Location.ID != part.To.ID:
			return true
		case p.Inactive:
			return false
		}
	}
	return runningTasks(v, op) >= op.Running
}

// longestGrace returns the longest stop grace period among the services of the volumes, or their longest lease.
func longestGrace(v *state.View, op *state.VolumeOperation) (longest time.Duration) {
	for _, part := range op.Parts {
		p := v.PersistentVolume(part.VolumeID)
		if p == nil {
			continue
		}
		longest = max(longest, query.Deref(v.LeaseOf(p)).Duration)
		for _, s := range binding.Services(v, p) {
			grace := state.StopGracePeriod(&s.Spec)
			if s.Routed() {
				grace *= 2 // its requests get the same time before the signal
			}
			longest = max(longest, grace)
		}
	}
	return longest
}
