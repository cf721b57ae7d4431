package volume

import (
	"strings"

	"shoal/api/volumespec"
	"shoal/manager/binding"
	"shoal/raftstore/state"
)

func (s *survey) rehomeSnapshots(v *state.View, from map[string]bool) (changes []state.Change) {
	if len(from) == 0 {
		return nil
	}
	for snapshot := range v.VolumeSnapshots("") {
		if from[snapshot.Location.NodeID] {
			next := *snapshot
			next.Location.NodeID = s.nodeID
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

// discover records the engine's volumes that were unknown both before and after the request.
func (s *survey) discover(v *state.View) (changes []state.Change) {
	known := map[string]bool{}
	note := func(p *state.PersistentVolume) {
		if p.Location.Driver == volumespec.Docker && (p.Live() || !p.Inactive) {
			known[p.Location.EngineName] = true
		}
	}
	for p := range v.VolumesOfNode(s.nodeID) {
		note(p)
	}
	for _, p := range s.volumes {
		if p.Location.NodeID == s.nodeID || s.isSameData(v, p, s.inventory.Locations[p.Location.ID]) {
			note(p)
		}
	}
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

// recoverProvisioned records the data of claims that the cluster does not know, after it
// was created again or restored from an older backup. A claim with the same name adopts it.
func (s *survey) recoverProvisioned(v *state.View) (changes []state.Change) {
	if len(s.inventory.Unrecorded) == 0 {
		return nil
	}
	known := map[string]bool{}
	for p := range v.PersistentVolumes("") {
		known[p.Location.ID] = true
	}
	for _, l := range s.inventory.Unrecorded {
		suffix := strings.LastIndexByte(l.EngineName, '-')
		if known[l.ID] || suffix <= 0 || len(changes) == maxDiscovered {
			continue
		}
		known[l.ID], l.NodeID = true, s.nodeID
		changes = append(changes, state.Put(&state.PersistentVolume{
			ID: binding.DeriveID(s.seed, l.ID), Name: l.EngineName[:suffix], Phase: volumespec.Ready,
			Location: l, Hostname: v.Node(s.nodeID).Description.Hostname,
		}))
	}
	return changes
}
