package validate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Limits of one service. Every node on its networks receives its endpoints.
const (
	maxEndpoints     = 64
	maxEndpointPorts = 512
)

const labelRule = "use up to 63 lower-case letters, digits and '-', starting and ending with a letter or digit"

var dnsLabel = lazyregexp.New(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// validateNamedEndpoints checks Settings.Endpoints.
func validateNamedEndpoints(endpoints []api.Endpoint) error {
	if len(endpoints) == 0 {
		return nil
	}
	if len(endpoints) > maxEndpoints {
		return apierr.Invalid("invalid Endpoints: a service can have at most %d", maxEndpoints)
	}
	ports := 0
	for i, e := range endpoints {
		field := fmt.Sprintf("Endpoints[%d]", i)
		ports += len(e.Ports)
		switch {
		case !dnsLabel.MatchString(e.Name):
			return apierr.Invalid("invalid %s.Name %q: %s", field, e.Name, labelRule)
		case e.Namespace != "" && !dnsLabel.MatchString(e.Namespace):
			return apierr.Invalid("invalid %s.Namespace %q: %s", field, e.Namespace, labelRule)
		case slices.ContainsFunc(endpoints[:i], func(o api.Endpoint) bool { return o.Name == e.Name }):
			return apierr.Invalid("invalid %s.Name: endpoint %s is declared twice; merge their ports", field, e.Name)
		case ports > maxEndpointPorts:
			return apierr.Invalid("invalid %s.Ports: the endpoints of a service can have at most %d ports", field, maxEndpointPorts)
		}
		if err := cmp.Or(validateEndpointTarget(field, e, dnsLabel.MatchString), validateEndpointPorts(field, e.Ports, dnsLabel.MatchString)); err != nil {
			return err
		}
	}
	return validateForwarding(endpoints)
}

func validateEndpointTarget(field string, e api.Endpoint, isLabel func(string) bool) error {
	const maxName = 253
	labels := strings.Split(strings.ToLower(strings.ReplaceAll(strings.TrimSuffix(e.ExternalName, "."), "_", "x")), ".")
	switch {
	case e.Hostname != "" && (!e.Headless || !isLabel(e.Hostname)):
		return apierr.Invalid("invalid %s.Hostname %q: make the endpoint headless, and %s", field, e.Hostname, labelRule)
	case e.SessionAffinity && e.Headless:
		return apierr.Invalid("invalid %s.SessionAffinity: the clients of a headless endpoint choose their task; remove one of the two", field)
	case e.ExternalName == "":
	case e.Headless || e.SessionAffinity || len(e.Ports) > 0:
		return apierr.Invalid("invalid %s.ExternalName: an alias takes no option but a namespace; remove the others", field)
	case len(e.ExternalName) > maxName, slices.ContainsFunc(labels, func(label string) bool { return !isLabel(label) }),
		strings.Trim(e.ExternalName, "0123456789.") == "":
		return apierr.Invalid("invalid %s.ExternalName %q: use a DNS name, such as db.example.com", field, e.ExternalName)
	}
	return nil
}

func validateEndpointPorts(endpoint string, ports []api.EndpointPort, isLabel func(string) bool) error {
	for i, p := range ports {
		field, p := fmt.Sprintf("%s.Ports[%d]", endpoint, i), p.WithDefaults()
		sameName := func(o api.EndpointPort) bool { return o.Name == p.Name && o.WithDefaults().Protocol == p.Protocol }
		switch {
		case p.Port == 0:
			return apierr.Invalid("invalid %s.Port 0, expected a port from 1 to 65535", field)
		case p.Protocol != swarm.PortConfigProtocolTCP && p.Protocol != swarm.PortConfigProtocolUDP:
			return apierr.Invalid("invalid %s.Protocol %q, allowed values are tcp and udp", field, p.Protocol)
		case p.Name == "":
		case !isLabel(p.Name):
			return apierr.Invalid("invalid %s.Name %q: %s", field, p.Name, labelRule)
		case slices.ContainsFunc(ports[:i], sameName):
			return apierr.Invalid("invalid %s.Name: two %s ports are named %s; rename one", field, p.Protocol, p.Name)
		}
	}
	return nil
}

// validateForwarding checks that each port of the virtual IP has one target.
func validateForwarding(endpoints []api.Endpoint) error {
	type forward struct {
		endpoint string
		target   uint16
	}
	seen := map[api.EndpointPort]forward{}
	for i, e := range endpoints {
		if e.Headless {
			continue
		}
		for j, p := range e.Ports {
			p = p.WithDefaults()
			key := api.EndpointPort{Protocol: p.Protocol, Port: p.Port}
			if first, ok := seen[key]; ok && first.target != p.TargetPort {
				return apierr.Invalid("invalid Endpoints[%d].Ports[%d]: endpoint %s forwards port %d/%s to %d, but endpoint %s forwards it to %d; "+
					"they share the service's virtual IP, so change one of the ports", i, j, e.Name, p.Port, p.Protocol, p.TargetPort, first.endpoint, first.target)
			}
			seen[key] = forward{e.Name, p.TargetPort}
		}
	}
	return nil
}

// EndpointWarnings names the endpoints of a valid spec that do not work as written.
func EndpointWarnings(spec *api.ServiceSpec) (warnings []string) {
	if len(spec.Endpoints) == 0 {
		return nil
	}
	warn := func(format string, args ...any) {
		warnings = append(warnings, "service "+spec.Name+": "+fmt.Sprintf(format, args...))
	}
	onHost := spec.Labels[stackspec.Label] != "" && runspec.OnHostNetwork(spec.TaskTemplate.Networks)
	if !onHost && !slices.ContainsFunc(spec.TaskTemplate.Networks, func(n swarm.NetworkAttachmentConfig) bool { return !state.Predefined(n.Target) }) {
		warn("endpoints have no effect without an overlay network")
	}
	dnsrr := query.Deref(spec.EndpointSpec).Mode == swarm.ResolutionModeDNSRR
	for _, e := range spec.Endpoints {
		switch {
		case e.Headless:
		case onHost && slices.ContainsFunc(e.Ports, api.EndpointPort.Translated):
			warn("endpoint %s resolves to the nodes and does not forward ports: connect to the target ports", e.Name)
		case e.SessionAffinity && (dnsrr || onHost):
			warn("endpoint %s has no session affinity, because the service has no virtual IP", e.Name)
		case dnsrr && slices.ContainsFunc(e.Ports, api.EndpointPort.Translated):
			warn("endpoint %s does not forward ports, because endpoint mode dnsrr has no virtual IP: use mode vip", e.Name)
		case !dnsrr && e.PublishNotReady:
			warn("endpoint %s is not headless, so it sends traffic to ready tasks only", e.Name)
		}
	}
	return warnings
}
