package explain

import (
	"fmt"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// readyNode returns the only ready node with a hostname, or nil. A reinstalled host joins as a
// new node, so its name is ambiguous until the old one is removed.
func readyNode(v *state.View, hostname string) (found *state.Node) {
	for n := range v.Nodes() {
		if n.Status.State != swarm.NodeStateReady || !strings.EqualFold(n.Description.Hostname, hostname) {
			continue
		}
		if found != nil {
			return nil
		}
		found = n
	}
	return found
}

// rejoined returns the newer, ready node with the hostname of a node that is down, or nil.
func rejoined(v *state.View, n *state.Node) *state.Node {
	again := readyNode(v, n.Description.Hostname)
	if again != nil && again.CreatedAt.After(n.CreatedAt) && v.NodeGone(n.ID) && !binding.RanTogether(v, n.ID, again.ID) {
		return again
	}
	return nil
}

// reviveText says what to do about a node that is not ready.
func reviveText(v *state.View, n *state.Node) string {
	host := query.HostnameOf(v, n.ID)
	if again := rejoined(v, n); again != nil {
		return fmt.Sprintf("host %s has joined again as node %s; if it is the same machine, remove the old node: %s",
			host, again.ID, query.NodeRemovalCommand(v, n))
	}
	return "bring node " + host + " back online: check its shoal daemon, Docker Engine and network"
}
