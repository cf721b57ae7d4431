package query

import (
	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

// NodeRemovalCommand returns the shell command that removes a node that is down.
func NodeRemovalCommand(v *state.View, n *state.Node) string {
	ref := NodeRef(v, n.ID)
	if n.Spec.Role == swarm.NodeRoleManager {
		return "shoal node demote " + ref + " && shoal node rm " + ref
	}
	return "shoal node rm " + ref
}

// NodeRef names a node in a command: by its hostname, or by its ID if that is ambiguous.
func NodeRef(v *state.View, id string) string {
	host := HostnameOf(v, id)
	if _, err := FindNode(v, host); err != nil {
		return id
	}
	return host
}
