package scheduler

import (
	"maps"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/docker/platform"
	"shoal/internal/text/constraint"
)

// What a user can ask for in a reservation: whole steps of these, and no less
// memory than Docker's least.
const (
	cpuStep     = int64(1e7)     // 0.01 CPUs
	memoryStep  = int64(1 << 20) // MiB
	leastMemory = int64(4 << 20)
)

func mendAvailability(_ *adviser, n *nodeInfo) (faults []fault) {
	if n.node.Status.State != swarm.NodeStateReady {
		faults = append(faults, fault{{Kind: Revive, NodeID: n.node.ID}})
	}
	if n.node.Spec.Availability != swarm.NodeAvailabilityActive {
		faults = append(faults, fault{{Kind: Activate, NodeID: n.node.ID}})
	}
	return faults
}

func mendCPU(a *adviser, n *nodeInfo) []fault {
	free := max(n.freeCPU(), 0)
	return []fault{{{Kind: LowerCPU, Amount: free - free%cpuStep, Was: a.demand.resources.nanoCPUs, Free: n.freeCPU()}}}
}

func mendMemory(a *adviser, n *nodeInfo) []fault {
	free := max(n.freeMemory(), 0)
	if free -= free % memoryStep; free < leastMemory {
		free = 0
	}
	return []fault{{{Kind: LowerMemory, Amount: free, Was: a.demand.resources.memory, Free: n.freeMemory()}}}
}

func mendPlugins(a *adviser, n *nodeInfo) (faults []fault) {
	for _, p := range a.demand.plugins {
		if !n.has(p) {
			faults = append(faults, fault{{Kind: AddPlugin, NodeID: n.node.ID, Key: p.Type, Value: p.Name}})
		}
	}
	return faults
}

// mendConstraints gives the node the label that is asked for, or asks no more.
func mendConstraints(a *adviser, n *nodeInfo) (faults []fault) {
	for _, text := range Unmet(n.node, a.revision.Spec.TaskTemplate.Placement) {
		faults = append(faults, append(labelSteps(n, text), Step{Kind: DropConstraint, Value: text}))
	}
	return faults
}

// labelSteps returns the change of a label with which a node meets a constraint, if there is one.
func labelSteps(n *nodeInfo, text string) fault {
	if parsed, err := constraint.Parse([]string{text}); err == nil {
		switch key, value, remove, ok := parsed[0].NodeLabel(); {
		case ok && remove:
			return fault{{Kind: RemoveLabel, NodeID: n.node.ID, Key: key}}
		case ok:
			return fault{{Kind: AddLabel, NodeID: n.node.ID, Key: key, Value: value}}
		}
	}
	return nil
}

func mendPlatform(_ *adviser, n *nodeInfo) []fault {
	p := n.node.Description.Platform
	return []fault{{{Kind: ChangeImage, Value: p.OS + "/" + platform.Architecture(p.Architecture)}}}
}

func mendPorts(a *adviser, n *nodeInfo) (faults []fault) {
	for _, p := range a.demand.hostPorts {
		if n.portTaken(p) {
			faults = append(faults, fault{{Kind: ChangePort, Key: string(p.protocol), Amount: int64(p.port), Holders: a.holders(p)}})
		}
	}
	return faults
}

// holders are the services whose tasks have a host port anywhere.
func (a *adviser) holders(p boundPort) []string {
	found := map[string]bool{}
	for id, n := range a.nodes.nodes {
		if !n.portTaken(p) {
			continue
		}
		for t := range a.nodes.view.TasksOfNode(id) {
			d := a.nodes.demand(revisionKey{t.ServiceID, t.Revision})
			if takes(t) && d != nil && slices.ContainsFunc(d.hostPorts, p.conflicts) {
				found[t.ServiceID] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

func mendReplicas(a *adviser, n *nodeInfo) []fault {
	return []fault{{{Kind: RaiseMaxReplicas, Amount: int64(n.byService[a.task.ServiceID]) + 1, Was: int64(a.demand.maxReplicas)}}} //nolint:gosec // far below 2^63
}
