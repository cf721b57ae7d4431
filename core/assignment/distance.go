package assignment

import "shoal/api"

// Distance ranks the tasks of a service for one node, which sends traffic to those with the lowest value.
type Distance int

// The distances. The proxy process of another release may read them, so they never change.
const (
	// DistanceNode and DistanceZone are those of the tasks that Service.Traffic prefers.
	DistanceNode Distance = -2
	DistanceZone Distance = -1
	// DistanceAny is that of all tasks that nothing speaks for or against.
	DistanceAny Distance = 0
	// DistanceLost is that of a task on a node in Known.LostPeers.
	DistanceLost Distance = 1
)

// Distance returns how far a task is from a node.
func (k *Known) Distance(nodeID string, e *Endpoint) Distance {
	policy := k.Services[e.ServiceID].Traffic
	zone := k.Peers[nodeID].Zone
	switch {
	case k.LostPeers[e.NodeID]:
		return DistanceLost
	case policy == "":
		return DistanceAny
	case policy == api.TrafficPreferNode && e.NodeID == nodeID:
		return DistanceNode
	case zone != "" && k.Peers[e.NodeID].Zone == zone:
		return DistanceZone
	}
	return DistanceAny
}

// Allows reports whether the traffic policy of a task's service lets a node send to it at all.
func (k *Known) Allows(nodeID string, e *Endpoint) bool {
	return e.NodeID == nodeID || k.Services[e.ServiceID].Traffic != api.TrafficLocal
}

// Nearest returns the items with the lowest distance, in their order. It does not change items, and may return them.
func Nearest[T any](items []T, distance func(T) Distance) []T {
	if len(items) == 0 {
		return items
	}
	lowest := distance(items[0])
	allEqual := true
	for _, item := range items[1:] {
		d := distance(item)
		allEqual = allEqual && d == lowest
		lowest = min(lowest, d)
	}
	if allEqual {
		return items
	}
	var nearest []T
	for _, item := range items {
		if distance(item) == lowest {
			nearest = append(nearest, item)
		}
	}
	return nearest
}
