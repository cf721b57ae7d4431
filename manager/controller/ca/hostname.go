package ca

import (
	"fmt"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

// hostnameWarnings names the other nodes that have the hostname of one that joins.
func hostnameWarnings(v *state.View, node *state.Node) (warnings []string) {
	for other := range v.Nodes() {
		if other.ID == node.ID || !strings.EqualFold(other.Description.Hostname, node.Description.Hostname) {
			continue
		}
		remove := "shoal node rm " + other.ID
		if other.Spec.Role == swarm.NodeRoleManager {
			remove = "shoal node demote " + other.ID + " && " + remove
		}
		warnings = append(warnings, fmt.Sprintf("node %s at %s (%s) also has the hostname %s. If it is another machine, rename this host. "+
			"If this host replaces it, run '%s' on a manager once it is down",
			other.ID, other.Status.Addr, other.Status.State, other.Description.Hostname, remove))
	}
	return warnings
}
