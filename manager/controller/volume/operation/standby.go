package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// A standby has up to three copies, which are VolumeSnapshots with these names. Only the
// complete one has a TakenAt. A refresh updates the other two, so that it copies only what
// has changed, and then exchanges the spare and the complete copy.
const (
	standbyComplete = "standby"
	standbySpare    = "standby-spare"  // the previous complete copy
	standbySource   = "standby-source" // a snapshot on the volume's node
)

func standbyCopy(v *state.View, volumeID, name string) *state.VolumeSnapshot {
	for s := range v.VolumeSnapshots(volumeID) {
		if s.Standby && s.Name == name {
			return s
		}
	}
	return nil
}

func standbyPolicy(v *state.View, p *state.PersistentVolume) *volumespec.Standby {
	if claim := v.ClaimOf(p); claim != nil {
		return claim.Spec.Standby
	}
	return nil
}

// protects reports whether a standby copy can wait for its next refresh. A failover needs one of the current location.
func protects(v *state.View, s *state.VolumeSnapshot, p *state.PersistentVolume) bool {
	return s.Location.NodeID != p.Location.NodeID && (v.FailoverOf(p) == nil || s.SourceID == p.Location.ID)
}

// refresh plans to update the standby copy of a volume. Volumes that share a task and also
// have a standby are captured at the same instant and kept on the same node.
func (pl *Planner) refresh(p *state.PersistentVolume) error {
	if err := cmp.Or(pl.checkManaged(p), pl.checkLocal(p)); err != nil {
		return err
	}
	members := slices.DeleteFunc(group(pl.v, p), func(m *state.PersistentVolume) bool { return standbyPolicy(pl.v, m) == nil })
	parts, err := pl.captureParts(members, true)
	if err != nil {
		return err
	}
	d, node := need{tool: volumerpc.Rsync, avoid: p.Location.NodeID, headroom: true}, ""
	for i, m := range members {
		c := newCopy{volume: m, bytes: parts[i].Bytes}
		if spare := standbyCopy(pl.v, m.ID, standbySpare); spare != nil {
			c.onNode = spare.Location.NodeID
		}
		if complete := standbyCopy(pl.v, m.ID, standbyComplete); complete != nil {
			d.prefer = cmp.Or(d.prefer, complete.Location.NodeID)
		}
		d.copies, node = append(d.copies, c), cmp.Or(node, standbyPolicy(pl.v, m).Node)
	}
	if n, _ := pl.findTarget(node); n != nil && n.ID == d.avoid {
		node = "" // the volume was promoted or moved to that node
	}
	n, err := pl.target(node, d)
	if err != nil {
		return fmt.Errorf("no place for the standby copy: %w", err)
	}
	for i, m := range members {
		parts[i].Snapshot = pl.reuse(m, standbySource, parts[i].Snapshot)
		parts[i].To = pl.reuse(m, standbySpare, pl.newLocation(m, n.ID))
	}
	pl.start(&state.VolumeOperation{Type: typeStandby, Background: true, Parts: parts}, nil)
	return nil
}

// reuse takes over the location of a standby's copy if it can stand in for fresh.
func (pl *Planner) reuse(p *state.PersistentVolume, name string, fresh volumespec.Location) volumespec.Location {
	s := standbyCopy(pl.v, p.ID, name)
	if s == nil {
		return fresh
	}
	if l := s.Location; l.NodeID != fresh.NodeID || l.Driver != fresh.Driver || l.Path != fresh.Path || l.Size != fresh.Size {
		pl.changes = append(pl.changes, discardSnapshot(s, p.Name)...)
		return fresh
	}
	pl.changes = append(pl.changes, state.Delete(state.KindVolumeSnapshot, s.Key()))
	return s.Location
}

// recordStandby makes the copy that a refresh has written the complete one.
func recordStandby(v *state.View, op *state.VolumeOperation, part state.VolumePart, now time.Time) (changes []state.Change) {
	record := func(name string, l volumespec.Location) *state.VolumeSnapshot {
		return &state.VolumeSnapshot{ID: binding.DeriveID(op.ID, l.ID), VolumeID: part.VolumeID, Name: name, Location: l, Bytes: part.Bytes, Standby: true}
	}
	if old := standbyCopy(v, part.VolumeID, standbyComplete); old != nil {
		var previous state.Object = record(standbySpare, old.Location)
		p := v.PersistentVolume(part.VolumeID)
		// The data may have been wiped by accident. One such copy is kept, because a queue is often empty.
		if emptied := binding.DeriveID("emptied", p.ID); part.Bytes == 0 && old.Bytes > 0 && v.PersistentVolume(emptied) == nil {
			trashed := binding.TrashedStandby(v, p, old, binding.Expiry(p, now))
			trashed.ID, previous = emptied, trashed
		}
		changes = append(changes, state.Delete(state.KindVolumeSnapshot, old.Key()), state.Put(previous))
	}
	complete := record(standbyComplete, part.To)
	complete.TakenAt = op.TakenAt
	complete.SourceID, complete.StartedAt = part.LocationID, op.CreatedAt
	return append(changes, state.Put(complete), state.Put(record(standbySource, part.Snapshot)))
}

// trashLastCopy keeps a standby copy that is no longer wanted, if it may be all that is left of the volume.
func (pl *Planner) trashLastCopy(p *state.PersistentVolume) bool {
	s := standbyCopy(pl.v, p.ID, standbyComplete)
	if s == nil || readerOf(pl.v, s) != nil || p.Phase != volumespec.Lost && ready(pl.v.Node(p.Location.NodeID)) {
		return false
	}
	pl.changes = append(pl.changes, binding.TrashStandby(pl.v, p, pl.now)...)
	return true
}

// Promote plans to replace a volume with its standby copy. Volumes that share a task with
// it and have a copy on the same node are promoted too. The volume's node is not needed.
func (pl *Planner) Promote(ref string) (*state.VolumeOperation, error) {
	p, err := query.FindVolume(pl.v, ref)
	if err != nil {
		return nil, err
	}
	first := standbyCopy(pl.v, p.ID, standbyComplete)
	if first == nil && p.Phase == volumespec.Ready && ready(pl.v.Node(p.Location.NodeID)) {
		return nil, apierr.Conflict("volume %s has no complete standby copy; its own data is available on node %s",
			pl.ref(p), binding.Hostname(pl.v, p))
	}
	if first == nil {
		return nil, apierr.Conflict("volume %s has no complete standby copy: restore a snapshot or a backup instead", pl.ref(p))
	}
	op, d := &state.VolumeOperation{Type: typePromote, TakenAt: first.TakenAt}, need{tool: volumerpc.Rsync}
	for _, m := range group(pl.v, p) {
		s := standbyCopy(pl.v, m.ID, standbyComplete)
		if s == nil || s.Location.NodeID != first.Location.NodeID {
			continue
		}
		if err := pl.checkPromotable(m); err != nil {
			return nil, err
		}
		part := pl.part(m)
		part.To, part.Bytes = s.Location, s.Bytes
		op.Parts, d.copies = append(op.Parts, part), append(d.copies, newCopy{volume: m, onNode: s.Location.NodeID})
	}
	if _, err := pl.target(first.Location.NodeID, d); err != nil {
		return nil, fmt.Errorf("cannot promote the standby copy of volume %s: %w", pl.ref(p), err)
	}
	return pl.start(op, nil), nil
}

// promotionWarning names the volumes that a promotion is about to leave behind, although its tasks need them.
func promotionWarning(v *state.View, op *state.VolumeOperation) string {
	if op.Type != typePromote || op.Done || op.Step == stepStart || v.PersistentVolume(op.Parts[0].VolumeID) == nil {
		return ""
	}
	var lines []string
	for _, p := range group(v, v.PersistentVolume(op.Parts[0].VolumeID)) {
		if !slices.ContainsFunc(op.Parts, func(part state.VolumePart) bool { return part.VolumeID == p.ID }) {
			lines = append(lines, fmt.Sprintf("volume %s has no standby copy on %s, so its tasks cannot start until it is moved, "+
				`restored or replaced by an empty one; see %q`, query.VolumeRef(v, p), query.HostnameOf(v, op.Parts[0].To.NodeID), whyCommand(v, op)))
		}
	}
	return strings.Join(lines, "\n")
}
