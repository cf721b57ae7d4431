package volume

import (
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// rehomeSnapshots gives the node the snapshots that it had under an earlier ID: those of the
// nodes that its volumes came from, and those that it reports.
func (s *survey) rehomeSnapshots(v *state.View, from map[string]bool) (changes []state.Change) {
	if len(from) == 0 && len(s.inventory.Copies) == 0 {
		return nil
	}
	for snapshot := range v.VolumeSnapshots("") {
		l := snapshot.Location
		if from[l.NodeID] || s.succeeds(v, l.NodeID) && s.hasCopy(l, false) {
			next := *snapshot
			next.Location.NodeID = s.nodeID
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

// discover records the engine's volumes that were unknown both before and after the request,
// and that are not among the changes of recordFound.
func (s *survey) discover(v *state.View, found []state.Change) (changes []state.Change) {
	known := s.knownNames(v, found)
	for _, e := range s.inventory.Engine {
		if known[e.Name] || len(changes) == maxDiscovered {
			continue
		}
		p := binding.Discovered(v, s.seed, e.Name, s.nodeID)
		if p.Location.External = e.External; !e.External {
			p.Location.Identity = e.Identity
		}
		changes = append(changes, state.Put(p))
	}
	return changes
}

// knownNames returns the engine names on the node that have a record.
func (s *survey) knownNames(v *state.View, found []state.Change) map[string]bool {
	known := map[string]bool{}
	note := func(p *state.PersistentVolume) {
		if p.Location.Traits().Plain && (p.Live() || !p.Inactive) {
			known[p.Location.EngineName] = true
		}
	}
	for p := range v.VolumesOfNode(s.nodeID) {
		note(p)
	}
	for _, c := range found {
		if p, ok := c.Object().(*state.PersistentVolume); ok {
			note(p)
		}
	}
	for _, p := range s.volumes {
		if p.Location.NodeID == s.nodeID || s.isSameData(v, p, s.inventory.Locations[p.Location.ID]) {
			note(p)
		}
	}
	for _, nodeID := range s.possiblePredecessors(v) {
		for p := range v.VolumesOfNode(nodeID) {
			note(p)
		}
	}
	return known
}
