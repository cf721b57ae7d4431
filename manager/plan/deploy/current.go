package deploy

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"

	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// current is what a stack is, as a revision: what a deploy or other clients have
// made of it.
func current(v *state.View, stack string) *state.StackRevision {
	r := &state.StackRevision{Stack: stack, RegistryAuth: map[string]string{}}
	stored := currentRevision(v, stack)
	r.Spec.Quota = stored.Spec.Quota
	r.Spec.Rehearse = stored.Spec.Rehearse
	setCloneJobs(r, cloneJobsOf(&stored))
	for s := range v.ServicesOfStack(stack) {
		if s.Leaving {
			continue
		}
		r.Spec.Services = append(r.Spec.Services, query.StackService(v, s))
		if s.RegistryAuth != "" {
			r.RegistryAuth[s.Spec.Name] = s.RegistryAuth
		}
	}
	slices.SortFunc(r.Spec.Services, func(a, b stackspec.Service) int { return strings.Compare(a.Name, b.Name) })
	for n := range v.NetworksOfStack(stack) {
		r.Spec.Networks = append(r.Spec.Networks, networkRequest(n))
	}
	secrets := slices.AppendSeq(slices.Collect(v.SecretsOfStack(stack)), v.GeneratedSecrets(stack))
	for _, name := range query.NamesOf(slices.Values(secrets), func(s *state.Secret) string { return s.Spec.Name }) {
		s := v.SecretByName(name)
		spec := s.Spec
		spec.Data = nil
		r.Spec.Secrets, r.Secrets = append(r.Spec.Secrets, spec), append(r.Secrets, s.ID)
	}
	for _, name := range query.NamesOf(v.ConfigsOfStack(stack), func(c *state.Config) string { return c.Spec.Name }) {
		c := v.ConfigByName(name)
		spec := c.Spec
		spec.Data = nil
		r.Spec.Configs, r.Configs = append(r.Spec.Configs, spec), append(r.Configs, c.ID)
	}
	return r
}

// currentRevision returns the zero revision for a stack without one.
func currentRevision(v *state.View, stack string) state.StackRevision {
	return query.Deref(v.StackRevision(stack, query.Deref(v.Stack(stack)).Revision))
}

// networkRequest is what a network was asked for with.
func networkRequest(n *state.Network) network.CreateRequest {
	s := &n.Spec
	r := network.CreateRequest{Name: s.Name, CreateOptions: network.CreateOptions{
		Driver: "overlay", Scope: "swarm", Internal: s.Internal, Attachable: s.Attachable, Ingress: s.Ingress, Labels: s.Labels,
	}}
	if n.NodeLocal {
		r.Driver, r.ConfigFrom = n.DriverState.Name, s.ConfigFrom
	}
	if s.IPv6Enabled {
		r.EnableIPv6 = &s.IPv6Enabled
	}
	if s.DriverConfiguration != nil {
		r.Options = s.DriverConfiguration.Options
	}
	if s.IPAMOptions == nil {
		return r
	}
	r.IPAM = &network.IPAM{Driver: s.IPAMOptions.Driver.Name}
	if n.NodeLocal {
		r.IPAM.Config = n.LocalPools
		return r
	}
	for _, c := range s.IPAMOptions.Configs {
		config := network.IPAMConfig{Subnet: c.Subnet, IPRange: c.Range, Gateway: c.Gateway}
		for _, pool := range n.Pools {
			if pool.Subnet.String() != c.Subnet || len(pool.Reserved) == 0 {
				continue
			}
			config.AuxAddress = map[string]string{}
			for _, a := range pool.Reserved {
				config.AuxAddress[a.String()] = a.String()
			}
		}
		r.IPAM.Config = append(r.IPAM.Config, config)
	}
	return r
}
