package scheduler

import (
	"slices"
)

func (n *nodeInfo) missingCapabilities(d *demand) (missing []string) {
	for _, name := range d.capabilities {
		if !slices.Contains(n.node.Capabilities, name) {
			missing = append(missing, name)
		}
	}
	return missing
}

func refuseCapabilities(n *nodeInfo, d *demand, _ string) string {
	if missing := n.missingCapabilities(d); len(missing) > 0 {
		return "shoal version does not support " + missing[0]
	}
	return ""
}

func fixCapabilities(a *adviser, n *nodeInfo) []fault {
	return []fault{{{Kind: UpgradeNode, NodeID: n.node.ID, Capabilities: n.missingCapabilities(a.demand)}}}
}
