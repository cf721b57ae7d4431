package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// checkTraffic refuses a traffic policy that contradicts another setting.
func (a *admission) checkTraffic() error {
	var problem string
	switch {
	case a.Traffic == "":
		return nil
	case query.Deref(a.Spec.EndpointSpec).Mode == swarm.ResolutionModeDNSRR:
		problem = "with the endpoint mode dnsrr, clients choose the task: use the mode vip"
	case a.view.UpdateStrategy(&a.Service).Canary != nil:
		problem = "a canary needs its share of the traffic of all nodes: use rolling or blue-green updates"
	case a.Traffic == api.TrafficLocal && a.AutoscalePolicy().Sleeps():
		problem = "after scaling to zero, the task may start on another node than the connection that waits for it: use prefer-node or min=1"
	default:
		return nil
	}
	return apierr.At("Traffic", apierr.Invalid("invalid traffic policy %s: %s, or set x-traffic or --traffic to any", a.Traffic, problem))
}

// trafficWarnings says where a traffic policy has no effect, or leaves a node without a task.
func trafficWarnings(v *state.View, spec *api.ServiceSpec) (warnings []string) {
	if query.Deref(spec.Traffic) == "" {
		return nil
	}
	s := query.Deref(v.ServiceByName(spec.Name))
	s.Spec = spec.ServiceSpec
	s.SetSettings(spec.Settings)
	warn := func(format string, args ...any) {
		warnings = append(warnings, fmt.Sprintf("service %s: the traffic policy %s ", spec.Name, s.Traffic)+fmt.Sprintf(format, args...))
	}
	s.ActiveRoutes, _, _ = query.WantedRoutes(v, &s) // admission reports the error
	hasConnections := state.Publishes(&s.Spec) || len(state.OverlaysOf(&s.Spec)) > 0
	if !hasConnections && !query.Proxied(&s) {
		warn("has no effect without an overlay network, a port on the routing mesh or a route")
		return warnings
	}
	if nodes := nodesWithoutZone(v); s.Traffic == api.TrafficPreferZone && len(nodes) > 0 {
		warn(`has no effect on nodes without a zone (%s): set one with "shoal node update --label-add %s=ZONE NODE"`,
			strings.Join(nodes, ", "), api.ZoneLabel)
	}
	startsFirst := query.Deref(spec.UpdateConfig).Order == swarm.UpdateOrderStartFirst || update.PrefersOverlap(v, &s)
	switch {
	case s.Traffic != api.TrafficLocal:
	case spec.Mode.Global == nil:
		warn("refuses traffic on nodes without a task, and an update may move tasks: use the mode global, or prefer-node")
	case hasConnections && !startsFirst:
		warn("refuses a node's connections while its task is replaced: use the update order start-first, or prefer-node")
	}
	return warnings
}

func nodesWithoutZone(v *state.View) (names []string) {
	for n := range v.Nodes() {
		if n.Status.State == swarm.NodeStateReady && n.Zone() == "" {
			names = append(names, query.HostnameOf(v, n.ID))
		}
	}
	slices.Sort(names)
	return query.Bounded(names)
}
