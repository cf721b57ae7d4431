package deploy

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/core/datapath"
	"shoal/manager/plan/query"
)

// warnOfExposure skips a migration, whose ports were open on Swarm too.
func (p *StackPlan) warnOfExposure(n *next) {
	if p.Out.Stack != stackspec.PreviewStack {
		p.Out.Warnings = append(p.Out.Warnings, exposureWarnings(query.Deref(told(p.base, n.wanted.Name)), *n.wanted)...)
	}
}

// exposureWarnings names the database ports that a change opens. Compose files often keep them from development.
func exposureWarnings(from, to stackspec.Service) (warnings []string) {
	known := openPorts(from)
	for _, port := range openPorts(to) {
		database := datapath.Database(port)
		if database == "" || slices.Contains(known, port) {
			continue
		}
		known = append(known, port)
		warnings = append(warnings, fmt.Sprintf("service %s: publishing container port %d opens %s to the internet on hosts with a public address, even with ufw: "+
			`remove it from ports; other services do not need it, and you can connect with "shoal port-forward %[1]s %[2]d"`, to.Name, port, database))
	}
	return warnings
}

// openPorts returns the container's TCP ports that are published on all addresses, or on a public one.
func openPorts(s stackspec.Service) (targets []uint32) {
	ports := slices.Clone(query.Deref(s.EndpointSpec).Ports)
	for _, p := range s.Run.BoundPorts() {
		if mayBePublic(p.HostIP) {
			ports = append(ports, p.Config())
		}
	}
	for _, p := range ports {
		if p.Protocol == "" || p.Protocol == swarm.PortConfigProtocolTCP {
			targets = append(targets, p.TargetPort)
		}
	}
	return targets
}

func mayBePublic(ip netip.Addr) bool {
	isShared := netip.MustParsePrefix("100.64.0.0/10").Contains(ip) // as in Tailscale
	isPublic := ip.IsGlobalUnicast() && !ip.IsPrivate() && !isShared
	return isPublic || ip.IsUnspecified()
}
