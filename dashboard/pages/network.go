package pages

import (
	"context"
	"slices"
	"time"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"

	"shoal/api/stackspec"
	"shoal/internal/text/natural"
)

type networkRow struct {
	Name, Stack, Driver string
	Subnets, Options    []string
	Created             time.Time
}

func networksPage(ctx context.Context, r request) (page, error) {
	networks, err := r.Client.NetworkList(ctx, network.ListOptions{Filters: filters.NewArgs(filters.Arg("scope", "swarm"))})
	rows := mapped(networks, newNetworkRow)
	slices.SortFunc(rows, func(a, b networkRow) int { return natural.Compare(a.Name, b.Name) })
	return page{Title: "Networks", Template: "networks", Data: newList(r, rows, func(n networkRow) []string {
		return slices.Concat([]string{n.Name, n.Stack}, n.Subnets, n.Options)
	})}, err
}

func newNetworkRow(n network.Summary) networkRow {
	row := networkRow{
		Name: n.Name, Stack: n.Labels[stackspec.Label], Driver: n.Driver, Created: n.Created,
		Subnets: mapped(n.IPAM.Config, func(c network.IPAMConfig) string { return c.Subnet }),
	}
	for option, set := range map[string]bool{"attachable": n.Attachable, "ingress": n.Ingress, "internal": n.Internal, "IPv6": n.EnableIPv6} {
		if set {
			row.Options = append(row.Options, option)
		}
	}
	slices.Sort(row.Options)
	return row
}
