package volume

import (
	"slices"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// unknownCopy is the name of a copy that no record explains.
const unknownCopy = "unknown-copy"

// recordCopies reconciles the snapshots and standby copies of a node after a restore or a join.
// Unknown ones go to the trash, where they stay: a standby copy may be all that is left of a volume.
func (s *survey) recordCopies(v *state.View) (changes []state.Change) {
	if len(s.inventory.Copies) == 0 || v.HasReported(s.nodeID) {
		return nil
	}
	known := recordedLocations(v)
	for _, c := range s.inventory.Copies {
		if known[c.Location.ID] || len(changes) == maxDiscovered {
			continue
		}
		known[c.Location.ID] = true
		p := &state.PersistentVolume{
			ID: binding.DeriveID(s.seed, c.Location.ID), Name: unknownCopy, Phase: volumespec.Trashed, Inactive: true,
			Location: binding.NewLocation(c.Location.ID, unknownCopy, s.nodeID, c.Location.Storage, c.Location.Size),
			Hostname: v.Node(s.nodeID).Description.Hostname, Message: "a snapshot or standby copy that the cluster has no record of",
		}
		if c.Incomplete {
			p.Message = "an incomplete copy that the cluster has no record of"
		}
		changes = append(changes, state.Put(p))
	}
	for snapshot := range v.VolumeSnapshots("") {
		if snapshot.Standby && !snapshot.TakenAt.IsZero() && s.hasCopy(snapshot.Location, true) {
			changes = append(changes, s.replaceStandby(v, snapshot)...)
		}
	}
	return changes
}

func (s *survey) hasCopy(l volumespec.Location, incomplete bool) bool {
	return slices.ContainsFunc(s.inventory.Copies, func(c volumerpc.Copy) bool { return c.Location.ID == l.ID && c.Incomplete == incomplete })
}

// replaceStandby keeps a standby copy that a later refresh was overwriting from being promoted.
// Refreshes alternate between two copies, so the other one is complete and newer.
func (s *survey) replaceStandby(v *state.View, torn *state.VolumeSnapshot) []state.Change {
	for other := range v.VolumeSnapshots(torn.VolumeID) {
		if other.Standby && other.Location.EngineName != "" && s.hasCopy(other.Location, false) {
			complete, spare := *torn, *other
			complete.Location, spare.Location = other.Location, torn.Location
			return []state.Change{state.Put(&complete), state.Put(&spare)}
		}
	}
	return []state.Change{state.Delete(state.KindVolumeSnapshot, torn.Key())}
}

func recordedLocations(v *state.View) map[string]bool {
	known := map[string]bool{}
	for p := range v.PersistentVolumes("") {
		known[p.Location.ID] = true
	}
	for snapshot := range v.VolumeSnapshots("") {
		known[snapshot.Location.ID] = true
	}
	for op := range v.ActiveVolumeOperations() {
		for _, part := range op.Parts {
			known[part.To.ID], known[part.Snapshot.ID] = true, true
		}
	}
	return known
}
