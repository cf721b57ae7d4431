package control

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/allocator"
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

// Allocate gives a service the endpoint that its spec and run ask for. No new virtual
// IP is one of avoid.
func Allocate(v *state.View, s *state.Service, run *runspec.Spec, avoid ...netip.Addr) error {
	if err := checkOneTask(s, run); err != nil {
		return apierr.At("Run.Addresses", err)
	}
	err := allocator.Assign(v, s, run, avoid)
	switch {
	case errdefs.IsInvalidArgument(err):
		return apierr.At(apierr.Field(err), apierr.RPCInvalid("%v", err))
	case errdefs.IsFailedPrecondition(err):
		return apierr.At(apierr.Field(err), apierr.RPCPrecondition("%v", err))
	}
	return err
}

// checkOneTask refuses static addresses for a service that can have two tasks at once.
func checkOneTask(s *state.Service, run *runspec.Spec) error {
	addresses := run.StaticAddresses()
	if len(addresses) == 0 {
		return nil
	}
	var reason string
	switch mode, policy := s.Spec.Mode, s.AutoscalePolicy(); {
	case mode.Global != nil, mode.GlobalJob != nil:
		reason = "its mode is " + query.ModeName(mode)
	case mode.ReplicatedJob != nil && query.Deref(mode.ReplicatedJob.MaxConcurrent) > 1:
		reason = fmt.Sprintf("it runs %d tasks at once", *mode.ReplicatedJob.MaxConcurrent)
	case s.Replicas() > 1:
		reason = fmt.Sprintf("it asks for %d replicas", s.Replicas())
	case policy.Applies() && policy.Max > 1:
		reason = fmt.Sprintf("it autoscales to %d replicas", policy.Max)
	default:
		return nil
	}
	return apierr.Invalid("static address %s on network %s needs a service with one task, but %s: use one replica, or remove the address and connect by service name",
		addresses[0].IP, addresses[0].Network, reason)
}

// withoutDetached drops from run the static addresses that a service had on networks
// from which an update detaches it.
func withoutDetached(v *state.View, run, old *runspec.Spec, spec *swarm.ServiceSpec) *runspec.Spec {
	if len(run.StaticAddresses()) == 0 {
		return run
	}
	next := *run
	next.Addresses = slices.DeleteFunc(slices.Clone(run.Addresses), func(a runspec.Address) bool {
		return slices.Contains(old.StaticAddresses(), a) && !slices.ContainsFunc(spec.TaskTemplate.Networks, func(at swarm.NetworkAttachmentConfig) bool {
			n, err := query.FindNetwork(v, at.Target)
			return err == nil && n.Spec.Name == a.Network
		})
	})
	return validate.CanonicalRun(&next)
}
