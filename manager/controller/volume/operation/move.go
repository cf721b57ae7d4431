package operation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// Move plans the move of a volume, and of those that share a task or slot with it.
func (pl *Planner) Move(ref string, m volumespec.Move) (*state.VolumeOperation, error) {
	p, err := query.FindVolume(pl.v, ref)
	if err != nil {
		return nil, err
	}
	if m.Class == "" && m.Size != 0 {
		return nil, apierr.At("Size", apierr.Invalid(`size requires a class; to change only the size, use "shoal volume resize"`))
	}
	if m.Class != "" && p.Location.ID != "" && !p.Location.Driver.Local() {
		return nil, apierr.Invalid(`volume %s is not on a local disk, so it cannot change its class; copy it to a new claim with "shoal volume create --from"`, pl.ref(p))
	}
	return pl.move(p, m)
}

func (pl *Planner) move(p *state.PersistentVolume, m volumespec.Move) (*state.VolumeOperation, error) {
	op := &state.VolumeOperation{Type: typeMove}
	d := need{tool: volumerpc.Rsync, avoid: p.Location.NodeID}
	node := m.Node
	members := group(pl.v, p)
	if m.Class != "" {
		stays, err := pl.staysOnNode(p, m)
		if err != nil {
			return nil, fmt.Errorf("cannot move volume %s: %w", pl.ref(p), err)
		}
		if stays {
			node = p.Location.NodeID
			d.avoid = ""
			members = members[:1]
		}
	}
	for _, member := range members {
		part, err := pl.movable(member)
		if err != nil && member != p {
			err = fmt.Errorf("volume %s shares a task with %s and must move with it: %w", part.Ref, pl.ref(p), err)
		}
		if err != nil {
			return nil, err
		}
		if member == p && m.Class != "" {
			if member, err = pl.inClass(p, m); err != nil {
				return nil, err
			}
			part.Class = member.Class
		}
		op.Parts, d.copies = append(op.Parts, part), append(d.copies, newCopy{volume: member, bytes: part.Bytes})
	}
	n, err := pl.target(node, d)
	if err != nil {
		return nil, fmt.Errorf("cannot move volume %s: %w", pl.ref(p), err)
	}
	for i, c := range d.copies {
		op.Parts[i].To = pl.newLocation(c.volume, n.ID)
	}
	return pl.start(op, nil), nil
}

func (pl *Planner) movable(p *state.PersistentVolume) (part state.VolumePart, err error) {
	part = pl.part(p)
	if err := cmp.Or(pl.checkIdle(p), pl.checkLocal(p)); err != nil {
		return part, err
	}
	if slices.ContainsFunc(binding.Services(pl.v, p), global) || id.Valid(p.Replica) {
		return part, apierr.Invalid("volume %s belongs to a global service, whose tasks cannot change nodes: clone it to copy its data", part.Ref)
	}
	part.From, err = pl.readable(p)
	return part, err
}

func (pl *Planner) checkLocal(p *state.PersistentVolume) error {
	if d := p.Location.Driver; d != "" && !d.Local() {
		return apierr.Invalid("volume %s is on shared storage, which every eligible node can use: it needs no move or standby copy", pl.ref(p))
	}
	return nil
}

// Drain pauses a node and plans the moves of its volumes. It returns them, followed by the
// operation that drains the node afterwards. Moves that are in progress are taken over.
func (pl *Planner) Drain(ref string) ([]*state.VolumeOperation, error) {
	n, err := query.FindNode(pl.v, ref)
	if err != nil {
		return nil, err
	}
	for _, op := range pl.inProgress() {
		if op.Drain != nil && op.Drain.NodeID == n.ID {
			return append(movesOf(pl.v, op), op), nil
		}
	}
	ops, err := pl.evacuate(n.ID)
	if err != nil {
		return nil, fmt.Errorf("cannot drain node %s with its data: %w", query.HostnameOf(pl.v, n.ID), err)
	}
	drain := &state.VolumeDrain{NodeID: n.ID, Before: n.Spec.Availability}
	for _, op := range ops {
		drain.Moves = append(drain.Moves, op.ID)
	}
	if n.Spec.Availability == swarm.NodeAvailabilityActive {
		pl.changes = append(pl.changes, setAvailability(n, swarm.NodeAvailabilityPause))
	}
	return append(ops, pl.start(&state.VolumeOperation{Type: typeDrain, Drain: drain}, nil)), nil
}

// evacuate returns the moves that take the volumes off a node, and plans those that are not in progress.
func (pl *Planner) evacuate(nodeID string) (ops []*state.VolumeOperation, _ error) {
	moving, required := map[string]bool{}, toEvacuate(pl.v, nodeID)
	for _, p := range slices.Concat(required, scaledAway(pl.v, nodeID)) {
		if moving[p.ID] {
			continue
		}
		var err error
		op := pl.v.VolumeOperation(p.Operation)
		if op == nil || op.Type != typeMove {
			op, err = pl.move(p, volumespec.Move{})
		}
		if err != nil && slices.Contains(required, p) {
			return nil, err
		}
		if err != nil {
			continue // every other node may have its own copy of that name; the client lists what stays
		}
		for _, part := range op.Parts {
			moving[part.VolumeID] = true
		}
		ops = append(ops, op)
	}
	return ops, nil
}

// toEvacuate returns the volumes that a drain must move. Those of global services stay.
func toEvacuate(v *state.View, nodeID string) (volumes []*state.PersistentVolume) {
	for p := range v.VolumesOfNode(nodeID) {
		if !p.Live() || p.Phase == volumespec.Lost || !p.Location.Driver.Local() || id.Valid(p.Replica) || binding.IsOnEveryNode(v, p.Name) {
			continue
		}
		services := binding.Services(v, p)
		if len(services) == 0 && p.Claimed || slices.ContainsFunc(services, func(s *state.Service) bool { return !global(s) }) {
			volumes = append(volumes, p)
		}
	}
	return volumes
}

// scaledAway returns the plain volumes on a node that replicas return to when their service grows again.
func scaledAway(v *state.View, nodeID string) (volumes []*state.PersistentVolume) {
	for p := range v.VolumesOfNode(nodeID) {
		if p.Live() && !p.Claimed && len(binding.Owners(v, p)) > 0 && len(binding.Services(v, p)) == 0 {
			volumes = append(volumes, p)
		}
	}
	return volumes
}

func movesOf(v *state.View, drain *state.VolumeOperation) (moves []*state.VolumeOperation) {
	for _, moveID := range drain.Drain.Moves {
		if move := v.VolumeOperation(moveID); move != nil {
			moves = append(moves, move)
		}
	}
	return moves
}

func setAvailability(n *state.Node, to swarm.NodeAvailability) state.Change {
	next := *n
	next.Spec.Availability, next.Maintenance = to, ""
	return state.Put(&next)
}

// Cancel stops an operation that has not replaced its volumes' data yet.
func (pl *Planner) Cancel(ref string) error {
	op, err := Find(pl.v, ref)
	switch {
	case err != nil:
		return err
	case op.Done:
		return apierr.Conflict("volume operation %s has already finished", op.ID)
	case op.Step == stepStart:
		return apierr.Conflict("volume operation %s has already switched to the new data and cannot be cancelled", op.ID)
	}
	ops := []*state.VolumeOperation{op}
	if op.Drain != nil {
		ops = append(ops, movesOf(pl.v, op)...)
	}
	for _, op := range ops {
		if !op.Done && op.Step != stepStart {
			pl.changes = append(pl.changes, planFailure(pl.v, op, "cancelled", pl.now)...)
		}
	}
	return nil
}
