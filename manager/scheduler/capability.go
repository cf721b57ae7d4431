package scheduler

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/assignment"
	"shoal/raftstore/state"
)

// requiredCapabilities returns what a worker must support to honor a revision. The
// result is cached per revision, so it must not change when the cluster is finalized.
func requiredCapabilities(v *state.View, r *state.Revision) []string {
	names := assignment.RunCapabilities(r.Run)
	if usesCustomDNS(r) && !predatesCapabilities(v, r) {
		names = append(names, assignment.CapabilityCustomDNS)
	}
	if assignment.SocketAccess(r.Spec.TaskTemplate.ContainerSpec) == assignment.SocketReadOnly {
		names = append(names, assignment.CapabilityReadOnlySocket)
	}
	if usesLocalNetwork(v, &r.Spec) {
		names = append(names, assignment.CapabilityLocalNetworks)
	}
	return names
}

func usesLocalNetwork(v *state.View, spec *swarm.ServiceSpec) bool {
	return slices.ContainsFunc(spec.TaskTemplate.Networks, func(at swarm.NetworkAttachmentConfig) bool {
		n := v.Network(at.Target)
		return n != nil && n.NodeLocal || at.Target == "bridge" && state.NeedsAddresses(spec)
	})
}

func usesCustomDNS(r *state.Revision) bool {
	c := r.Spec.TaskTemplate.ContainerSpec
	return c != nil && c.DNSConfig != nil && len(c.DNSConfig.Nameservers) > 0 && state.NeedsAddresses(&r.Spec)
}

// predatesCapabilities reports whether custom DNS was set at feature level 1. Such
// a service may depend on an old worker, for example for a volume, and finalization,
// which can be automatic, must not make that worker ineligible.
func predatesCapabilities(v *state.View, r *state.Revision) bool {
	c, s := v.Cluster(), v.Service(r.ServiceID)
	if c == nil || s == nil || c.CurrentLevel() < state.LevelCapabilities {
		return true
	}
	since, used := s.CreatedAt, true
	for earlier := range v.Revisions(s.ID) {
		if !used && earlier.Number <= r.Number {
			since = earlier.CreatedAt
		}
		used = usesCustomDNS(earlier)
	}
	return since.Before(c.CapabilitiesSince)
}

func (n *nodeInfo) missingCapabilities(d *demand) (missing []string) {
	for _, name := range d.capabilities {
		if !slices.Contains(n.node.Capabilities, name) {
			missing = append(missing, name)
		}
	}
	if d.rules != nil && d.rules.networkPolicy && !slices.Contains(n.node.Capabilities, assignment.CapabilityNetworkPolicy) {
		missing = append(missing, assignment.CapabilityNetworkPolicy)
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
