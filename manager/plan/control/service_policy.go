package control

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/netpolicy"
	"shoal/internal/apierr"
	"shoal/manager/plan/confine"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// checkNetworkPolicy refuses a policy that traffic could bypass, through an address that the engine assigns.
func (a *admission) checkNetworkPolicy() error {
	if a.NetworkPolicy == nil {
		return nil
	}
	overlays, isBypassed := confine.PolicyReach(a.view, &a.Spec, a.Run)
	var problem string
	switch {
	case !overlays:
		problem = "it is enforced only on overlay networks: attach the service to one and to no other kind"
	case isBypassed:
		problem = "with only internal networks, host-mode ports would bypass it: add a network that is not internal"
	default:
		return nil
	}
	return apierr.At("NetworkPolicy", apierr.Invalid("invalid NetworkPolicy: %s, or remove the policy", problem))
}

// policyWarnings says when a running service gets a policy, and where it is not enforced.
func policyWarnings(v *state.View, spec *api.ServiceSpec) (warnings []string) {
	if !spec.NetworkPolicy.Restricts() {
		return nil
	}
	old := v.ServiceByName(spec.Name)
	if old == nil {
		return nil
	}
	if old.NetworkPolicy == nil {
		warnings = append(warnings, fmt.Sprintf("service %s gets a network policy, which drops the new connections that it does not allow", spec.Name))
	}
	return warnings
}

// blockedRouteWarnings names the routed ports on which the network policy drops the proxies' connections.
// It admits them without a rule only to a port that is not published.
func blockedRouteWarnings(v *state.View, s *state.Service, routes []ingress.Route) (warnings []string) {
	if s.NetworkPolicy == nil || !s.NetworkPolicy.Ingress.Restricted {
		return nil
	}
	for _, r := range routes {
		isPublished := slices.ContainsFunc(query.Deref(s.Spec.EndpointSpec).Ports, func(p swarm.PortConfig) bool {
			return p.TargetPort == uint32(r.Port) && p.PublishMode != swarm.PortConfigPublishModeHost
		})
		port := netpolicy.Port{Protocol: "tcp", First: r.Port, Last: r.Port}
		admitsProxies := func(rule netpolicy.Rule) bool { return rule.CoversPort(port) && coversAllNodes(v, rule) }
		if isPublished && !slices.ContainsFunc(s.NetworkPolicy.Ingress.Allow, admitsProxies) {
			warnings = append(warnings, fmt.Sprintf("its network policy blocks the route %s, because port %d is also published: "+
				"stop publishing it, or add {ports: %[2]d} to x-allow, which admits everyone to that port", r.Match(), r.Port))
		}
	}
	return warnings
}

// coversAllNodes reports whether a rule applies to each node's own address or to its mesh subnet.
func coversAllNodes(v *state.View, rule netpolicy.Rule) bool {
	for n := range v.Nodes() {
		addr, _ := netip.ParseAddr(n.Status.Addr) // no subnet contains an invalid one
		coversMesh := len(n.Mesh) > 0 && rule.CoversAddress(n.Mesh[0].Addr())
		if !coversMesh && !rule.CoversAddress(addr) {
			return false
		}
	}
	return true
}
