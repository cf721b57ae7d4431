package scheduler

import (
	"slices"

	"shoal/api/assignment"
	"shoal/raftstore/state"
)

// requiredCapabilities returns what a worker must support to honor a revision. The
// result is cached per revision, so it must not change when the cluster is finalized.
func requiredCapabilities(v *state.View, r *state.Revision) []string {
	names := assignment.RunCapabilities(r.Run)
	c := r.Spec.TaskTemplate.ContainerSpec
	if c != nil && c.DNSConfig != nil && len(c.DNSConfig.Nameservers) > 0 && state.NeedsAddresses(&r.Spec) && !predatesCapabilities(v, r.ServiceID) {
		names = append(names, assignment.CapabilityCustomDNS)
	}
	return names
}

// predatesCapabilities reports whether a service was created at feature level 1. Such
// a service may depend on an old worker, for example for a volume, and finalization,
// which can be automatic, must not make that worker ineligible.
func predatesCapabilities(v *state.View, serviceID string) bool {
	c, s := v.Cluster(), v.Service(serviceID)
	return c == nil || s == nil || c.CurrentLevel() < state.LevelCapabilities || s.CreatedAt.Before(c.CapabilitiesSince)
}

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
