package validate

import (
	"fmt"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// Limits of what a container says of itself.
const (
	maxContainerName = 253 // of a DNS name
	maxAliases       = 64
)

// CheckAttach checks a request to attach a standalone container.
func CheckAttach(r api.AttachRequest) error {
	switch {
	case r.Network == "":
		return apierr.Invalid("invalid Network: must not be empty")
	case r.NodeID == "":
		return apierr.Invalid("invalid NodeID: must not be empty")
	case r.Name == "" || len(r.Name) > maxContainerName:
		return apierr.Invalid("invalid Name: %q, 1 to %d characters are allowed", r.Name, maxContainerName)
	case len(r.Aliases) > maxAliases:
		return apierr.Invalid("invalid Aliases: got %d, at most %d are allowed", len(r.Aliases), maxAliases)
	case r.Addr.IsValid() && !r.Addr.Is4():
		return apierr.Invalid("invalid Addr: %s, must be an IPv4 address", r.Addr)
	}
	for i, alias := range r.Aliases {
		if alias == "" || len(alias) > maxContainerName {
			return apierr.Invalid("invalid Aliases[%d]: %q, 1 to %d characters are allowed", i, alias, maxContainerName)
		}
	}
	return nil
}

// gatewayNetwork is the name of the network that each node has of its own, for
// what goes out of and comes into the cluster.
const gatewayNetwork = "shoal_gw"

// CheckNetwork refuses what no state of the cluster would take in.
func CheckNetwork(r *network.CreateRequest) error {
	switch {
	case state.Predefined(r.Name) || r.Name == "default":
		return errdefs.ErrPermissionDenied.WithMessage(fmt.Sprintf("operation is not permitted on predefined %s network ", r.Name))
	case r.Name == gatewayNetwork:
		return errdefs.ErrPermissionDenied.WithMessage(fmt.Sprintf("operation is not permitted on predefined %s network: every node has its own", r.Name))
	case r.Name == "":
		return apierr.RPCInvalid("meta: name must be provided")
	case len(r.Name) > maxServiceName:
		return apierr.RPCInvalid("name must be 63 characters or fewer")
	case !isServiceName(r.Name):
		return apierr.RPCInvalid("name must be valid as a DNS name component")
	}
	if _, ok := r.Labels["com.docker.swarm.predefined"]; ok {
		return errdefs.ErrPermissionDenied.WithMessage(apierr.RPCText("PermissionDenied", "label com.docker.swarm.predefined is for internally created predefined networks and cannot be applied by users", nil))
	}
	if err := Labels("Labels", r.Labels); err != nil {
		return err
	}
	return allocator.CheckNetwork(r)
}

// validateNetworks checks what can be said of a spec's networks without
// looking for them.
func validateNetworks(spec *swarm.ServiceSpec) error {
	networks := spec.TaskTemplate.Networks
	for i, n := range networks {
		field := fmt.Sprintf("TaskTemplate.Networks[%d]", i)
		switch {
		case n.Target == "":
			return apierr.Invalid("invalid %s.Target: must not be empty", field)
		case slices.Contains(n.Aliases, ""):
			return apierr.Invalid("invalid %s.Aliases: an alias must not be empty", field)
		case state.Isolated(n.Target) && len(networks) > 1:
			return apierr.Invalid("invalid %s.Target: network %s cannot be combined with other networks", field, n.Target)
		case state.Isolated(n.Target) && state.Publishes(spec):
			return apierr.Invalid("EndpointSpec.Ports: tasks on network %s cannot publish ports on the routing mesh; remove the ports or the network", n.Target)
		}
	}
	return nil
}

// isAlias: what containers may ask for.
func isAlias(name string) bool {
	return name != "" && len(name) <= 253 && Every(name, func(c byte) bool { return IsAlphanumeric(c) || c == '-' || c == '_' || c == '.' })
}
