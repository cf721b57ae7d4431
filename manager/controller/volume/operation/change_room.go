package operation

import (
	"slices"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// roomTaken has the bytes that the snapshots of one change need, by node and path.
type roomTaken map[[2]string]int64

// reserve plans the snapshot of p before a change of a service. Without room for another one, it
// overwrites the oldest that would expire, and returns that too.
func (pl *Planner) reserve(p *state.PersistentVolume, from volumespec.Location, service string, taken roomTaken) (
	state.VolumePart, *state.VolumeSnapshot, error,
) {
	storage := pl.scratchClass(p).Storage
	part := pl.part(p)
	part.From = from
	part.Snapshot = volumespec.Location{ID: pl.newID(), NodeID: from.NodeID, Storage: storage}
	if !storage.Driver.Local() {
		return part, nil, nil
	}
	place := [2]string{from.NodeID, storage.Path}
	taken[place] += part.Bytes
	err := pl.checkHeadroom(from.NodeID, storage.Path, taken[place])
	if err == nil {
		return part, nil, nil
	}
	for _, old := range slices.Backward(expiring(pl.v, p.ID)) {
		isInPlace := old.Location.NodeID == from.NodeID && old.Location.Driver == storage.Driver && old.Location.Path == storage.Path
		if isInPlace && readerOf(pl.v, old) == nil && pl.checkHeadroom(from.NodeID, storage.Path, taken[place]-old.Bytes) == nil {
			taken[place] -= old.Bytes
			part.Snapshot = old.Location
			return part, old, nil
		}
	}
	return part, nil, apierr.Precondition("node %s has no room for the snapshot of volume %s that precedes the change of service %s: %v; %s",
		query.HostnameOf(pl.v, from.NodeID), part.Ref, service, err, skipAdvice)
}

const skipAdvice = "free some space, or give the volume or its container the label " + volumespec.LabelSnapshot + "=false to change it without snapshots"

// CheckChanges refuses changes of services whose snapshots would not fit.
func (pl *Planner) CheckChanges(changes []state.Change) error {
	var serviceIDs []string
	for _, change := range changes {
		if r, isRevision := change.Object().(*state.Revision); isRevision {
			serviceIDs = append(serviceIDs, r.ServiceID)
		}
	}
	if len(serviceIDs) == 0 || !hasVolumes(pl.v) {
		return nil
	}
	draft := state.NewDraft(pl.v)
	if err := draft.Add(changes); err != nil {
		return err
	}
	after := &Planner{v: draft.View(), seed: pl.seed, now: pl.now, used: pl.used}
	taken := roomTaken{}
	seen := map[string]bool{}
	for _, id := range serviceIDs {
		if err := after.checkChange(after.v.Service(id), taken, seen); err != nil {
			return err
		}
	}
	return nil
}

func hasVolumes(v *state.View) bool {
	for range v.PersistentVolumes("") {
		return true
	}
	return false
}

// checkChange leaves the volumes that cannot be read now to the check before the task starts.
func (pl *Planner) checkChange(s *state.Service, taken roomTaken, seen map[string]bool) error {
	if s == nil {
		return nil
	}
	change := safeguard.Proposed(pl.v, s, pl.now)
	if change == nil {
		return nil
	}
	for _, p := range change.Due(nil) {
		from, err := pl.readable(p)
		isBeingCopied := query.Deref(pl.v.VolumeOperation(p.Operation)).Change != nil
		if err != nil || seen[p.ID] || isBeingCopied {
			continue
		}
		seen[p.ID] = true
		if _, _, err := pl.reserve(p, from, s.Spec.Name, taken); err != nil {
			return err
		}
	}
	return nil
}
