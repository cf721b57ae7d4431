package api

import (
	"context"
	"slices"

	"github.com/docker/docker/api/types/network"

	"shoal/api/stackspec"
	"shoal/manager/plan/deploy"
	"shoal/manager/task/allocator"
)

// hostNetworks queries the nodes, and keeps the result for the controllers that continue the request.
func (a *API) hostNetworks(ctx context.Context) []allocator.HostNetwork {
	hosts := a.config.HostNetworks(ctx)
	a.config.Store.View().NoteHostNetworks(hosts)
	return hosts
}

// hostNetworksFor queries the nodes only if deploying spec, or rolling that back, may create a network.
func (a *API) hostNetworksFor(ctx context.Context, stack string, spec *stackspec.Spec) []allocator.HostNetwork {
	v := a.config.Store.View()
	dropped := func(old network.CreateRequest) bool {
		return !slices.ContainsFunc(spec.Networks, func(n network.CreateRequest) bool { return n.Name == old.Name })
	}
	creates := deploy.CreatesNetwork(v, spec)
	for r := range v.StackRevisions(stack) {
		creates = creates || slices.ContainsFunc(r.Spec.Networks, dropped) || deploy.CreatesNetwork(v, &r.Spec)
	}
	if !creates {
		return nil
	}
	return a.hostNetworks(ctx)
}
