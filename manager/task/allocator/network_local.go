package allocator

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// isNodeLocal reports whether each node creates a network of this driver for itself.
func isNodeLocal(driver string) bool {
	return driver == "bridge" || driver == "macvlan" || driver == "ipvlan"
}

func configFrom(r *network.CreateRequest) string {
	if r.ConfigFrom == nil {
		return ""
	}
	return r.ConfigFrom.Network
}

func requestedPools(r *network.CreateRequest) []network.IPAMConfig {
	if r.IPAM == nil || len(r.IPAM.Config) == 0 {
		return nil
	}
	return r.IPAM.Config
}

// checkLocal leaves the driver's options to the engines.
func checkLocal(r *network.CreateRequest) error {
	if configFrom(r) != "" {
		return nil
	}
	isOnLAN := r.Driver != "bridge" && r.Options["parent"] != ""
	if isOnLAN && len(requestedPools(r)) == 0 {
		return apierr.At("IPAM", apierr.Invalid("a %s network needs a subnet, or every node would assign the same addresses: "+
			"set --subnet and --ip-range, or ipam.config in a compose file", r.Driver))
	}
	if err := network.ValidateIPAM(r.IPAM, true); err != nil {
		return apierr.Invalid("%s", strings.ReplaceAll(err.Error(), "config:\n", "config: "))
	}
	return nil
}

func newLocalNetwork(id string, r *network.CreateRequest) (*state.Network, error) {
	if err := checkLocal(r); err != nil {
		return nil, err
	}
	n := &state.Network{NodeLocal: true, LocalPools: requestedPools(r)}
	n.ID, n.Spec = id, spec(r)
	n.DriverState = swarm.Driver{Name: r.Driver, Options: maps.Clone(r.Options)}
	n.IPAMOptions = &swarm.IPAMOptions{}
	if from := configFrom(r); from != "" {
		n.Spec.ConfigFrom = &network.ConfigReference{Network: from}
	}
	return n, nil
}

func localWarnings(r *network.CreateRequest) (warnings []string) {
	from, pools := configFrom(r), requestedPools(r)
	if from != "" && (len(pools)+len(r.Options) > 0 || r.Internal || enabled(r.EnableIPv6, false)) {
		warnings = append(warnings, "subnets, options, --internal and --ipv6 have no effect: they come from the config-only network "+from+" on each node")
	}
	if r.Attachable {
		warnings = append(warnings, "only services can attach to a swarm-scoped "+r.Driver+" network; standalone containers cannot")
	}
	return warnings
}

// poolsOf returns the pools that tasks get addresses from. Those of a macvlan or ipvlan network are shared by all
// nodes. A bridge is private to its node, and the pools of a config-only network come with a node's request.
func poolsOf(n *state.Network) (pools []state.Pool) {
	if !n.NodeLocal {
		return n.Pools
	}
	if n.DriverState.Name == "bridge" || n.Spec.ConfigFrom != nil {
		return nil
	}
	for _, c := range n.LocalPools {
		if p := localPool(c); p.Subnet.Addr().Is4() || p.Subnet.IsValid() && n.Spec.IPv6Enabled {
			pools = append(pools, p)
		}
	}
	return pools
}

// localPool reads a pool that checkLocal has accepted. What is absent stays zero.
func localPool(c network.IPAMConfig) (p state.Pool) {
	p.Subnet, _ = netip.ParsePrefix(c.Subnet)
	p.Range, _ = netip.ParsePrefix(c.IPRange)
	p.Gateway, _ = netip.ParseAddr(c.Gateway)
	for _, text := range c.AuxAddress {
		if a, err := netip.ParseAddr(text); err == nil {
			p.Reserved = append(p.Reserved, a)
		}
	}
	return withGateway(p)
}

// withGateway adds the gateway that the engine takes if none is set: the first usable address of the range.
func withGateway(p state.Pool) state.Pool {
	if p.Subnet.IsValid() && !p.Gateway.IsValid() {
		p.Gateway = spaceOf(p).first
		if p.Gateway == p.Subnet.Masked().Addr() {
			p.Gateway = p.Gateway.Next()
		}
	}
	return p
}

// localStart is where to look for an address of a node-local network. Like the engine, it prefers the lowest, since
// the LAN may use higher ones. It skips those that engines may have assigned themselves to tasks that still run.
func localStart(v *state.View, n *state.Network, counts func(*state.Task) bool) (start uint64) {
	// An engine that replaces tasks start-first uses two addresses for each; the subnet and the gateway take two more.
	const perTask = 4
	for t := range v.TasksOfNetwork(n.ID) {
		lacksAddrs := slices.ContainsFunc(t.Networks, func(on state.TaskNetwork) bool { return on.NetworkID == n.ID && len(on.Addrs) == 0 })
		if lacksAddrs && counts(t) {
			start += perTask
		}
	}
	return start
}
