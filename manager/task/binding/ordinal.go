package binding

import (
	"strconv"

	"shoal/raftstore/state"
)

// numberedFromZero reports whether the volumes of a per-replica claim are named by ordinal
// instead of by slot. A claim keeps the numbering of the volumes that slots have used, so no
// data changes replicas when a service gains or loses its identity.
func (r *Request) numberedFromZero(claim string) bool {
	if r.spec.Mode.Replicated == nil {
		return false
	}
	var newest *state.PersistentVolume
	for p := range r.view.VolumesNamed(claim) {
		used := p.Live() && p.Replica != "" && (p.Ordinal || len(p.Slots) > 0)
		if used && (newest == nil || p.CreatedAt.After(newest.CreatedAt)) {
			newest = p
		}
	}
	if newest != nil {
		return newest.Ordinal
	}
	return r.hasIdentity()
}

func (r *Request) hasIdentity() bool { return r.view.HasIdentity(r.task.ServiceID, r.task.Revision) }

// SlotNumber returns the slot that a volume of a per-replica claim belongs to.
func SlotNumber(p *state.PersistentVolume) (number uint64, ok bool) {
	number, err := strconv.ParseUint(p.Replica, 10, 64)
	if p.Ordinal {
		number++
	}
	return number, err == nil
}
