package binding

import (
	"slices"

	"shoal/internal/id"
	"shoal/raftstore/state"
)

// IsOrphan reports whether only the tasks of global services on a removed node have used p. No task returns to it.
func IsOrphan(v *state.View, p *state.PersistentVolume) bool {
	isRemovedNode := func(replica string) bool { return id.Valid(replica) && v.Node(replica) == nil }
	if p.Claimed {
		return isRemovedNode(p.Replica)
	}
	isOfOtherTask := func(key string) bool { return !isRemovedNode(parseSlot(key).replica) }
	return len(p.Slots) > 0 && !slices.ContainsFunc(p.Slots, isOfOtherTask)
}

// HasCopyOn reports whether a node has another live volume with the name of p.
func HasCopyOn(v *state.View, p *state.PersistentVolume, nodeID string) bool {
	return slices.ContainsFunc(slices.Collect(v.VolumesNamed(p.Name)), func(other *state.PersistentVolume) bool {
		return other.ID != p.ID && other.Live() && (other.Location.NodeID == nodeID || other.Replica == nodeID)
	})
}

// Reassigned returns a copy of an orphan that belongs to the tasks on another node.
func Reassigned(p *state.PersistentVolume, nodeID string) *state.PersistentVolume {
	next := *p
	next.Slots = nil
	for _, key := range p.Slots {
		next.Slots = append(next.Slots, slot{parseSlot(key).service, nodeID}.String())
	}
	slices.Sort(next.Slots)
	next.Slots = slices.Compact(next.Slots)
	if p.Claimed {
		next.Replica = nodeID
	}
	return &next
}

// awaitOrphan keeps a global task from starting on an empty volume while a rebuild may restore that of a lost node for it.
func (r *Request) awaitOrphan(m Mount) *Conflict {
	if c := r.view.Cluster(); c == nil || !c.Rebuilding || !isGlobal(r.spec) {
		return nil
	}
	if r.view.VolumeOfSlot(m.Source, r.Slot()) != nil {
		return nil
	}
	for p := range r.view.VolumesNamed(m.Source) {
		hasBackup := !p.BackupAt.IsZero() || p.Operation != ""
		if p.Live() && hasBackup && IsOrphan(r.view, p) {
			return conflict(Busy, p, "volume %s is being moved or restored", p.Name)
		}
	}
	return nil
}
