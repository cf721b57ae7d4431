package validate

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// canonicalNetworking copies the lists first, because r may share them with a stored spec.
func canonicalNetworking(r *runspec.Spec) {
	r.Ports, r.Addresses = slices.Clone(r.Ports), slices.Clone(r.Addresses)
	for i, p := range r.Ports {
		r.Ports[i].HostIP = p.HostIP.Unmap()
		r.Ports[i].Protocol = swarm.PortConfigProtocol(strings.ToLower(string(p.Config().Protocol)))
	}
	for i, a := range r.Addresses {
		r.Addresses[i].IP = a.IP.Unmap()
	}
	slices.SortFunc(r.Ports, runspec.Port.Compare)
	slices.SortFunc(r.Addresses, runspec.Address.Compare)
}

func isHostAddress(a netip.Addr) bool {
	return a.IsValid() && !a.IsUnspecified() && !a.IsMulticast() && a.Zone() == ""
}

func validateBoundPorts(ports []runspec.Port, spec *swarm.ServiceSpec) error {
	everywhere, bound := map[string]bool{}, map[string]bool{}
	for _, p := range query.Deref(spec.EndpointSpec).Ports {
		everywhere[state.PortKey(p.Protocol, p.PublishedPort)] = true
	}
	for i, p := range ports {
		field, key := "Run.Ports["+itoa(i)+"]", p.Host()+"/"+string(p.Protocol)
		if err := validatePort(field, p.Config()); err != nil {
			return err
		}
		switch {
		case !isHostAddress(p.HostIP):
			return apierr.Invalid("invalid %s.HostIP: must be one address of a host, without a zone; EndpointSpec.Ports publishes on all addresses", field)
		case p.PublishedPort == 0:
		case bound[key]:
			return apierr.Invalid("invalid %s: %s is published twice; remove one", field, key)
		case everywhere[state.PortKey(p.Protocol, p.PublishedPort)]:
			return apierr.Invalid("port %d/%s cannot be published both on %s only (Run.Ports) and on all addresses (EndpointSpec.Ports); remove one",
				p.PublishedPort, p.Protocol, p.HostIP)
		}
		bound[key] = true
	}
	return nil
}

// validateAddresses checks a sorted list. The allocator compares it with the networks.
func validateAddresses(addresses []runspec.Address) error {
	for i, a := range addresses {
		switch {
		case a.Network == "":
			return apierr.Invalid("invalid Run.Addresses[%d].Network: must be the name of one of the service's networks", i)
		case !isHostAddress(a.IP) || a.IP.IsLoopback():
			return apierr.Invalid("invalid Run.Addresses[%d].IP: must be an address in the subnet of network %s", i, a.Network)
		case i > 0 && addresses[i-1].Network == a.Network && addresses[i-1].IP.Is4() == a.IP.Is4():
			return apierr.Invalid("invalid Run.Addresses[%d]: network %s has two addresses of one family; remove %s or %s", i, a.Network, addresses[i-1].IP, a.IP)
		}
	}
	return nil
}

// NetworkWarnings returns what a user may not expect of the ports and networks of a valid spec.
func NetworkWarnings(spec *api.ServiceSpec) (warnings []string) {
	warn := func(format string, args ...any) {
		warnings = append(warnings, "service "+spec.Name+": "+fmt.Sprintf(format, args...))
	}
	bound := spec.Run.BoundPorts()
	if len(bound) > 0 {
		warn("%s", describeBound(bound, query.Deref(query.Deref(spec.Mode.Replicated).Replicas)))
	}
	startsFirst := query.Deref(spec.UpdateConfig).Order == swarm.UpdateOrderStartFirst || query.Deref(spec.RollbackConfig).Order == swarm.UpdateOrderStartFirst
	if address := spec.Run.Exclusive(); address != "" && startsFirst {
		warn("uses stop-first instead of start-first, because two tasks cannot use %s at once", address)
	}
	for _, n := range spec.TaskTemplate.Networks {
		if state.Isolated(n.Target) && len(bound)+len(query.Deref(spec.EndpointSpec).Ports) > 0 {
			warn("published ports have no effect on network %s", n.Target)
		}
		if state.Predefined(n.Target) && len(n.Aliases) > 0 {
			warn("aliases have no effect on network %s, which has no DNS", n.Target)
		} else if i := slices.IndexFunc(n.Aliases, func(a string) bool { return !isAlias(a) }); i >= 0 {
			warn("alias %q is not a DNS name and may not resolve: use letters, digits, '-', '_' and '.'", n.Aliases[i])
		}
	}
	return warnings
}

func describeBound(ports []runspec.Port, replicas uint64) string {
	text := ports[0].Host() + " is"
	if len(ports) > 1 {
		text = fmt.Sprintf("%s and %d more are", ports[0].Host(), len(ports)-1)
	}
	text += " published only on a node that runs a task of the service, not on the routing mesh"
	if replicas > 1 && slices.ContainsFunc(ports, func(p runspec.Port) bool { return p.PublishedPort != 0 }) {
		text += fmt.Sprintf("; each of the %d replicas needs its own node with that address", replicas)
	}
	return text
}
