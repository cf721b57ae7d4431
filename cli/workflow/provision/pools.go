package provision

import (
	"context"
	"net/netip"

	"github.com/docker/docker/api/types/network"

	"shoal/cli/workflow/provision/plan"
)

// fitPools chooses the address pools of a new cluster, or compares the hosts with those of an existing one.
func (f *formation) fitPools(ctx context.Context, hosts []*host) (_ []plan.Problem, err error) {
	if f.manager == nil && f.source != nil { // they are in the backup, and the diagnosis compares them
		return nil, nil
	}
	if f.manager == nil {
		f.pools, err = plan.ChoosePools(planHosts(hosts))
		return nil, err
	}
	networks, err := f.manager.NetworkList(ctx, network.ListOptions{})
	for _, n := range networks {
		if n.Driver != "overlay" || len(n.IPAM.Config) == 0 {
			continue
		}
		subnet, _ := netip.ParsePrefix(n.IPAM.Config[0].Subnet) // an invalid one overlaps with nothing
		for _, h := range newHosts(hosts) {
			if route, ok := h.Overlap(subnet); ok {
				f.warn("%s has a route to %s, which overlaps with %s of network %s: 'shoal doctor' will fail until one of them changes", h.Name, route, subnet, n.Name)
			}
		}
	}
	return plan.CheckMeshPool(planHosts(hosts), f.pools.Mesh), err
}
