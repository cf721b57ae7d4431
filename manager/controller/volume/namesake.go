package volume

import (
	"slices"

	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// mayHaveBeen reports whether the surveyed node may be the machine that had another node ID.
func (s *survey) mayHaveBeen(v *state.View, nodeID string) bool {
	return nodeID != s.nodeID && binding.Down(v.Node(nodeID)) && !binding.RanTogether(v, nodeID, s.nodeID)
}

// succeeds reports whether the surveyed node takes over the data that it has of another one.
// A node that is only down may return with newer data.
func (s *survey) succeeds(v *state.View, nodeID string) bool {
	return s.mayHaveBeen(v, nodeID) && binding.Departed(v.Node(nodeID))
}

// possiblePredecessors returns the older nodes with the hostname of the surveyed one that have not responded since it
// joined, and are not down yet. A second record of their volumes would keep those from following the hostname.
func (s *survey) possiblePredecessors(v *state.View) (ids []string) {
	n := v.Node(s.nodeID)
	for _, other := range namesakes(v, n) {
		isUndecided := !binding.Down(other) && !binding.RanTogether(v, other.ID, n.ID)
		if isUndecided && other.CreatedAt.Before(n.CreatedAt) {
			ids = append(ids, other.ID)
		}
	}
	return ids
}

func namesakes(v *state.View, n *state.Node) (found []*state.Node) {
	for other := range v.Nodes() {
		if other.ID != n.ID && other.Description.Hostname == n.Description.Hostname {
			found = append(found, other)
		}
	}
	return found
}

func newerNamesakes(v *state.View, n *state.Node) (ids []string) {
	for _, other := range namesakes(v, n) {
		if other.CreatedAt.After(n.CreatedAt) {
			ids = append(ids, other.ID)
		}
	}
	return ids
}

// recordNamesakes notes that the node has responded after others had joined with its hostname.
// Its status would prove nothing: it stays ready for a while after its host has joined again.
func (s *survey) recordNamesakes(v *state.View) (changes []state.Change) {
	for _, nodeID := range s.namesakes {
		storage := v.NodeStorage(nodeID)
		if storage == nil || slices.Contains(storage.Namesakes, s.nodeID) {
			continue
		}
		next := *storage
		next.Namesakes = append(slices.Clone(storage.Namesakes), s.nodeID)
		changes = append(changes, state.Put(&next))
	}
	return changes
}

func wakeNamesakes(v *state.View, n *state.Node, polls *workers) {
	for _, other := range namesakes(v, n) {
		polls.wake(other.ID)
	}
}
