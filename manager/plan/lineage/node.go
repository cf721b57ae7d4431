package lineage

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// PlanKeptNodes gives a backup the members that a manager knows, so that the certificate of a removed node stays invalid.
// Nodes that have joined since stay too: they may have the data of a removed one, and must report it.
func PlanKeptNodes(backup, known *state.View, now time.Time) (changes []state.Change) {
	for n := range backup.Nodes() {
		if known.Node(n.ID) != nil {
			continue
		}
		changes = append(changes, control.NodeDeletion(backup, n.ID)...)
		if hasNewerData(backup, known, n.ID) {
			changes = append(changes, placeholderFor(n, now)...)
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

// hasNewerData reports whether a volume was last on a node, and the backup does not have it there.
func hasNewerData(backup, known *state.View, nodeID string) bool {
	return slices.ContainsFunc(slices.Collect(known.VolumesOfNode(nodeID)), func(p *state.PersistentVolume) bool {
		earlier := query.Deref(backup.PersistentVolume(p.ID)).Location
		hasMoved := earlier.NodeID != nodeID || earlier.ID != p.Location.ID
		return p.Live() && p.Location.NodeID == nodeID && hasMoved
	})
}

// placeholderFor lists a removed node under an ID that no certificate has. It never reports its volumes,
// so no task starts on an outdated or empty copy until a user removes it.
func placeholderFor(removed *state.Node, now time.Time) []state.Change {
	n := &state.Node{DownSince: now}
	n.ID = id.New()
	n.Meta = removed.Meta
	n.Description.Hostname = removed.Description.Hostname
	n.Spec.Role = swarm.NodeRoleWorker
	n.Spec.Availability = swarm.NodeAvailabilityDrain
	n.Status.State = swarm.NodeStateDown
	return []state.Change{state.Put(n), state.Put(&state.NodeStorage{NodeID: n.ID, Meta: n.Meta})}
}
