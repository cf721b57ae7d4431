package validate

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// ClusterPortWarnings names the published ports of a valid spec on which the daemons of
// nodes listen. They are not errors, because each node can have a different port.
func ClusterPortWarnings(v *state.View, spec *api.ServiceSpec) (warnings []string) {
	published := publishedTCPPorts(spec)
	if len(published) == 0 {
		return nil
	}
	hostnames := map[string][]string{} // by port
	for n := range v.Nodes() {
		if _, port, err := net.SplitHostPort(n.Addr); err == nil && published[port] {
			hostnames[port] = append(hostnames[port], query.HostnameOf(v, n.ID))
		}
	}
	for _, port := range slices.Sorted(maps.Keys(hostnames)) {
		slices.Sort(hostnames[port])
		warnings = append(warnings, fmt.Sprintf("service %s: port %s/tcp is in use as the cluster management port on %s: publish another port",
			spec.Name, port, strings.Join(query.Bounded(hostnames[port]), ", ")))
	}
	return warnings
}

// publishedTCPPorts returns the set of fixed TCP ports that spec publishes in any mode, in decimal.
func publishedTCPPorts(spec *api.ServiceSpec) map[string]bool {
	ports := slices.Clone(query.Deref(spec.EndpointSpec).Ports)
	for _, p := range spec.Run.BoundPorts() {
		ports = append(ports, p.Config())
	}
	published := map[string]bool{}
	for _, p := range ports {
		if p.PublishedPort != 0 && (p.Protocol == "" || strings.EqualFold(string(p.Protocol), string(swarm.PortConfigProtocolTCP))) {
			published[strconv.FormatUint(uint64(p.PublishedPort), 10)] = true
		}
	}
	return published
}
