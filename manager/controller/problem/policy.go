package problem

import (
	"fmt"
	"time"

	"shoal/core/assignment"
	"shoal/raftstore/state"
)

// unenforcedPolicies finds the services with a network policy that share a network with a task on a node that does
// not filter source addresses.
func unenforcedPolicies(f facts) (found []condition) {
	unfiltered := unfilteredNetworks(f.view)
	if len(unfiltered) == 0 {
		return nil
	}
	for s := range activeServices(f.view) {
		for _, id := range state.OverlaysOf(&s.Spec) {
			nodeID, isUnfiltered := unfiltered[id]
			if !isUnfiltered || !s.NetworkPolicy.Restricts() {
				continue
			}
			host := f.view.Hostname(nodeID)
			found = append(found, condition{
				key: "policy/" + s.ID, object: serviceObject(s), stack: stackOf(s), grace: time.Minute,
				summary: fmt.Sprintf("tasks on node %s can bypass the network policy of service %s", host, s.Spec.Name),
				cause: "the node cannot filter source addresses, so a task there can send from another's. " +
					"Give it a kernel with CONFIG_NF_TABLES_BRIDGE, or move its tasks",
				fix: "shoal node update --availability drain " + host,
			})
			break
		}
	}
	return found
}

// unfilteredNetworks maps the ID of each network with a task on such a node to that of the first node.
func unfilteredNetworks(v *state.View) map[string]string {
	nodes := map[string]string{}
	for n := range v.Nodes() {
		if n.Description.Engine.Labels[assignment.UnfilteredLabel] == "" || v.NodeGone(n.ID) {
			continue
		}
		for t := range v.TasksOfNode(n.ID) {
			for _, on := range t.Networks {
				if nodes[on.NetworkID] == "" && !t.Status.State.Terminal() {
					nodes[on.NetworkID] = n.ID
				}
			}
		}
	}
	return nodes
}
