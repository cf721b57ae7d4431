package volume

import (
	"slices"
	"strings"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// recordFound records the data on the node that is or was live, and that the cluster does not
// know as such: it was created again, or restored from an older backup.
func (s *survey) recordFound(v *state.View) (changes []state.Change) {
	found := s.inventory.Found
	if len(found) == 0 {
		return nil
	}
	records := map[string]*state.PersistentVolume{}
	for p := range v.PersistentVolumes("") {
		records[p.Location.ID] = p
	}
	done := map[string]bool{}
	for _, f := range found {
		old := records[f.Location.ID]
		if done[f.Location.ID] || len(changes) >= maxDiscovered || !s.needsRecord(v, f, old) {
			continue
		}
		done[f.Location.ID] = true
		p := s.describe(v, f)
		if p.Name == "" {
			continue
		}
		describeAnonymous(p, f.Label, s.askedAt)
		if old != nil {
			p.ID = old.ID // with its snapshots
		}
		changes = append(append(changes, state.Put(p)), s.superseded(v, f)...)
	}
	return changes
}

// superseded deletes the other records of a found location.
func (s *survey) superseded(v *state.View, f volumerpc.Found) (changes []state.Change) {
	for snapshot := range v.VolumeSnapshots("") {
		if snapshot.Location.ID == f.Location.ID { // a standby copy that was promoted
			changes = append(changes, state.Delete(state.KindVolumeSnapshot, snapshot.Key()))
		}
	}
	for p := range v.VolumesOfNode(s.nodeID) {
		if s.isPlaceholder(v, p, f) {
			changes = append(changes, state.Delete(state.KindPersistentVolume, p.ID))
		}
	}
	return changes
}

// isPlaceholder reports whether p only mirrors the engine's entry for a location that is newer than
// the records. An inventory that failed to examine the location leaves such a record, which must
// not hide that the data belongs to a volume.
func (s *survey) isPlaceholder(v *state.View, p *state.PersistentVolume, f volumerpc.Found) bool {
	same := f.Active && f.Location.Traits().Plain && p.Location.EngineName == f.Location.EngineName
	return same && p.Live() && !p.Inactive && isForgettable(v, p) && s.isNewer(v, f.Label)
}

// needsRecord reports whether a found location has no record, or was undeleted since old was written.
func (s *survey) needsRecord(v *state.View, f volumerpc.Found, old *state.PersistentVolume) bool {
	foreign := !f.Location.Driver.Local() && (f.Label == nil || f.Label.ClusterID != v.Cluster().ID)
	if foreign || s.hasRecord(v, f) {
		return false
	}
	if old == nil {
		return true
	}
	unchanged := slices.Contains(s.volumes, old) // or it may have been set aside since the node looked
	return unchanged && !old.Live() && old.Inactive && f.Active && s.isNewer(v, f.Label)
}

// hasRecord reports whether an active plain volume or host directory is recorded under another location.
func (s *survey) hasRecord(v *state.View, f volumerpc.Found) bool {
	isDirectory := f.Location.Driver == volumespec.Host
	if !f.Location.Traits().Plain && !isDirectory || !f.Active {
		return false
	}
	same := func(p *state.PersistentVolume) bool {
		l := p.Location
		if isDirectory {
			return p.Live() && l.ID != f.Location.ID && l.Driver == volumespec.Host && l.Path == f.Location.Path
		}
		return l.Traits().Plain && l.EngineName == f.Location.EngineName && !p.Inactive &&
			!s.inventory.Locations[l.ID].SetAside && (l.Identity == "" || l.Identity == f.Location.Identity) &&
			!s.isPlaceholder(v, p, f)
	}
	return slices.ContainsFunc(s.volumes, same) || slices.ContainsFunc(slices.Collect(v.VolumesOfNode(s.nodeID)), same)
}

// describe returns the record of a found location. A claim with its name adopts it. If it is
// newer than the data that its volume has in the records, the two compete.
func (s *survey) describe(v *state.View, f volumerpc.Found) *state.PersistentVolume {
	l := f.Location
	p := &state.PersistentVolume{ID: binding.DeriveID(s.seed, l.ID), Name: l.EngineName, Phase: volumespec.Ready, Location: l}
	if !l.Traits().Plain {
		p.Name = l.EngineName[:max(strings.LastIndexByte(l.EngineName, '-'), 0)]
	}
	if l.Driver.Local() {
		p.Location.NodeID, p.Hostname = s.nodeID, v.Node(s.nodeID).Description.Hostname
	}
	if f.Label != nil {
		p.Name, p.Replica, p.Ordinal, p.Slots = f.Label.Name, f.Label.Replica, f.Label.Ordinal, f.Label.Slots
	}
	if f.Label != nil && v.HasLevel(binding.ImplicitLevel) {
		p.Target = f.Label.Target
		p.HostPath = f.Label.HostPath
	}
	if l.EngineName == "" { // it has never been active
		p.Location.EngineName = binding.NewLocation(l.ID, p.Name, "", l.Storage, 0).EngineName
	}
	owner := ownerOf(v, p, f.Label)
	// The volume has moved here since the backup, and was then removed. Older data must not take its place.
	wasRemoved := owner != nil && isRemoved(owner, f.Label) && s.isNewer(v, f.Label)
	p.Inactive = !f.Active
	switch {
	case !f.Active && !wasRemoved:
		p.Phase, p.Message = volumespec.Trashed, "found on its node"
		if owner != nil || f.Label == nil || !f.Label.Trashed {
			p.Slots = nil // it was replaced, and no rollback returns to it
		}
	case owner == nil:
	case s.isNewer(v, f.Label):
		p.Claimed, p.Replica, p.Ordinal, p.Slots = owner.Claimed, owner.Replica, owner.Ordinal, owner.Slots
		p.Class, p.Reclaim, p.TrashTime = owner.Class, owner.Reclaim, owner.TrashTime
		p.Location.Size = max(l.Size, owner.Location.Size)
		p.Growing = l.Traits().Preallocated && p.Location.Size > l.Size
	default:
		p.Replica, p.Ordinal, p.Slots = "", false, nil // the cluster has given it up, or it is another cluster's
	}
	return p
}

// ownerOf returns the live volume that a found location has been the data of, or nil.
func ownerOf(v *state.View, found *state.PersistentVolume, label *volumerpc.Label) *state.PersistentVolume {
	var owners []*state.PersistentVolume
	for p := range v.VolumesNamed(found.Name) {
		hasSlot := func(slot string) bool { return slices.Contains(p.Slots, slot) }
		switch {
		case !p.Live():
		case label != nil && label.VolumeID == p.ID, isCopyOf(v, p, found.Location.ID):
			return p
		case p.Claimed && p.Replica == found.Replica, slices.ContainsFunc(found.Slots, hasSlot):
			owners = append(owners, p)
		}
	}
	if len(owners) == 0 {
		return nil
	}
	return owners[0]
}

// isCopyOf reports whether the records have a location as a standby copy of p, or as the target of its operation.
func isCopyOf(v *state.View, p *state.PersistentVolume, locationID string) bool {
	for s := range v.VolumeSnapshots(p.ID) {
		if s.Location.ID == locationID {
			return true
		}
	}
	for op := range v.OperationsOfVolume(p.ID) {
		if slices.ContainsFunc(op.Parts, func(part state.VolumePart) bool { return part.VolumeID == p.ID && part.To.ID == locationID }) {
			return true
		}
	}
	return false
}
