package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// checkNetworkPolicy refuses a policy that traffic could bypass, through an address that the engine assigns.
func (a *admission) checkNetworkPolicy() error {
	if a.NetworkPolicy == nil {
		return nil
	}
	overlays, internal := len(a.Spec.TaskTemplate.Networks) > 0, true
	for _, attachment := range a.Spec.TaskTemplate.Networks {
		n := a.view.Network(attachment.Target)
		overlays = overlays && n != nil && !n.NodeLocal
		internal = internal && n != nil && n.Spec.Internal
	}
	hostMode := func(p swarm.PortConfig) bool { return p.PublishMode == swarm.PortConfigPublishModeHost }
	hostPorts := slices.ContainsFunc(query.Deref(a.Spec.EndpointSpec).Ports, hostMode) ||
		len(a.Run.BoundPorts()) > 0 || query.Deref(a.Run).PublishAllPorts
	var problem string
	switch {
	case !overlays:
		problem = "it is enforced only on overlay networks: attach the service to one and to no other kind"
	case internal && hostPorts:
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
	if nodes := query.NodesIgnoringPolicy(v, old.ID); len(nodes) > 0 {
		warnings = append(warnings, fmt.Sprintf("the network policy of service %s is not enforced for its tasks on %s until shoal is upgraded there",
			spec.Name, strings.Join(nodes, ", ")))
	}
	return warnings
}
