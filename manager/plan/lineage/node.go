package lineage

import (
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
)

// PlanKeptNodes gives a backup the members that a manager knows, so that the certificate of a removed node stays invalid.
// Nodes that have joined since stay too: they may have the data of a removed one, and must report it.
func PlanKeptNodes(backup, known *state.View) (changes []state.Change) {
	for n := range backup.Nodes() {
		if known.Node(n.ID) == nil {
			changes = append(changes, control.NodeDeletion(backup, n.ID)...)
		}
	}
	for n := range known.Nodes() {
		if backup.Node(n.ID) != nil {
			continue
		}
		changes = append(changes, state.Put(n))
		if storage := known.NodeStorage(n.ID); storage != nil {
			changes = append(changes, state.Put(storage))
		}
	}
	return changes
}
