package operation

import (
	"fmt"
	"slices"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
)

// checkHeadroom is checkSpace for a snapshot or a standby copy, which must also leave a
// margin. The node decides again, with current numbers.
func (pl *Planner) checkHeadroom(nodeID, path string, bytes int64) error {
	storage := pl.v.NodeStorage(nodeID)
	if storage == nil || bytes <= 0 {
		return nil
	}
	margin := volumerpc.Space{Capacity: max(storage.Capacity[path], storage.Allocatable[path])}.Margin()
	if err := pl.checkSpace(nodeID, path, bytes+margin); err != nil {
		return fmt.Errorf("%w (including a margin of %s for live volumes)", err, bytesText(margin))
	}
	return nil
}

// headroom returns the reservations of a node.
func headroom(v *state.View, nodeID string) (h volumerpc.Headroom) {
	for p := range v.VolumesOfNode(nodeID) {
		if p.Reserves() && p.Location.Size > 0 {
			h.Reservations = append(h.Reservations, p.Location)
		}
	}
	return h
}

// PlanRelief discards the oldest automatic snapshots of a node until each class path has its
// margin and its reservations free, and room for the next scheduled snapshot. It keeps the
// newest one of each volume.
func PlanRelief(v *state.View, nodeID string, inventory volumerpc.Inventory) (changes []state.Change) {
	for path, space := range inventory.Space {
		reserved, next, settled := demand(v, nodeID, path, inventory)
		shortage := space.Margin() + reserved - space.Free
		// The leader admits a snapshot by NodeStorage, which may be 2% behind.
		wanted := shortage + next + (space.Free+reserved)/50
		if !settled || wanted <= 0 {
			continue
		}
		candidates, total := expendable(v, nodeID, path)
		if next > 0 && total >= wanted && !copying(v, nodeID) {
			shortage = wanted
		}
		for _, s := range candidates {
			if shortage <= 0 {
				break
			}
			changes, shortage = append(changes, discardSnapshot(s, "")...), shortage-s.Bytes
		}
	}
	return changes
}

// demand returns the unused reservations below a path and the size of its largest scheduled
// snapshot. settled is false during a deletion, which is about to free some space.
func demand(v *state.View, nodeID, path string, inventory volumerpc.Inventory) (reserved, next int64, settled bool) {
	for p := range v.VolumesOfNode(nodeID) {
		if p.Location.Path != path {
			continue
		}
		if p.Phase == volumespec.Deleting && p.Message == "" {
			return 0, 0, false
		}
		used := inventory.Locations[p.Location.ID].Used
		if !p.Reserves() || used == nil {
			continue
		}
		if !p.Location.Traits().Preallocated { // an image is preallocated
			reserved += max(p.Location.Size-*used, 0)
		}
		if claim := v.ClaimOf(p); claim != nil && claim.Spec.Snapshots != nil {
			next = max(next, *used)
		}
	}
	return reserved, next, true
}

// expendable returns the snapshots below a path that may be discarded, oldest first, and their size.
func expendable(v *state.View, nodeID, path string) (list []*state.VolumeSnapshot, bytes int64) {
	newest := map[string]*state.VolumeSnapshot{}
	for s := range v.VolumeSnapshots("") {
		if l := s.Location; !s.Scheduled && !expires(s) || l.NodeID != nodeID || l.Path != path || !l.Driver.Local() {
			continue
		}
		if newest[s.VolumeID] == nil {
			newest[s.VolumeID] = newestCopy(v, s.VolumeID, typeSnapshot)
		}
		isNewest := s == newest[s.VolumeID] || expires(s) && s == expiring(v, s.VolumeID)[0]
		if !isNewest && readerOf(v, s) == nil {
			list, bytes = append(list, s), bytes+s.Bytes
		}
	}
	slices.SortFunc(list, func(a, b *state.VolumeSnapshot) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return list, bytes
}

// copying reports whether a snapshot that is in progress or temporary takes space on a node.
func copying(v *state.View, nodeID string) bool {
	onNode := func(part state.VolumePart) bool { return part.Snapshot.NodeID == nodeID }
	for op := range v.ActiveVolumeOperations() {
		if op.Type != typeStandby && slices.ContainsFunc(op.Parts, onNode) {
			return true
		}
	}
	return false
}
