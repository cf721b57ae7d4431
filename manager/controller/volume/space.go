package volume

import (
	"slices"

	"shoal/manager/controller/volume/operation"
	"shoal/raftstore/state"
)

// recordSpace adds the capacities and the nearly full paths to a node's storage.
func (s *survey) recordSpace(storage *state.NodeStorage) {
	storage.Capacity = map[string]int64{}
	for path, space := range s.inventory.Space {
		storage.Capacity[path] = space.Capacity
		if space.Free < space.Margin()/2 {
			storage.Full = append(storage.Full, path)
		}
	}
	slices.Sort(storage.Full)
}

// relieve discards scheduled snapshots if the node is short of space. It waits for the next
// poll if the node may have measured its space before a deletion that has finished since.
func (s *survey) relieve(v *state.View) []state.Change {
	if v.AwaitsNodes() || slices.ContainsFunc(s.volumes, func(p *state.PersistentVolume) bool { return v.PersistentVolume(p.ID) == nil }) {
		return nil
	}
	return operation.PlanRelief(v, s.nodeID, s.inventory)
}
