package control

import (
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/manager/allocator"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// ResolveNetworks replaces the names of networks in a spec by their ids.
func ResolveNetworks(v *state.View, spec *swarm.ServiceSpec) error {
	seen := map[string]bool{}
	networks := slices.Clone(spec.TaskTemplate.Networks)
	for i := range networks {
		at := &networks[i]
		if state.Predefined(at.Target) {
			continue
		}
		n, err := query.FindNetwork(v, at.Target)
		if errdefs.IsNotFound(err) {
			return apierr.Failed("%v", err) // 500, as Swarm
		}
		if err != nil {
			return err
		}
		if n.Spec.Ingress {
			return apierr.RPCInvalid("Service cannot be explicitly attached to the ingress network %q", n.Spec.Name)
		}
		if seen[n.ID] {
			return apierr.Invalid("TaskTemplate.Networks: network %s is listed twice", n.Spec.Name)
		}
		seen[n.ID] = true
		at.Target = n.ID
	}
	spec.TaskTemplate.Networks = networks
	return nil
}

// Allocate gives a service the endpoint that its spec asks for.
func Allocate(v *state.View, s *state.Service) error {
	e, err := allocator.Endpoint(v, s)
	switch {
	case errdefs.IsInvalidArgument(err):
		return apierr.RPCInvalid("%v", err)
	case errdefs.IsFailedPrecondition(err):
		return apierr.RPCPrecondition("%v", err)
	case err != nil:
		return err
	}
	s.Endpoint = e
	return nil
}
