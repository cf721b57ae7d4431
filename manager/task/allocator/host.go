package allocator

import (
	"fmt"
	"net/netip"
	"slices"

	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// HostNetwork is a network outside the cluster in which a node has an address or
// to which it has a route. Tasks on an overlapping subnet cannot reach it.
type HostNetwork = state.HostNetwork

// avoidHosts calls find with the host networks to avoid. While find fails, the
// widest ones are dropped: a route to all of 10.0.0.0/8 must neither exhaust the
// pool nor hide the LAN inside it.
func avoidHosts(hosts []HostNetwork, find func(avoid []netip.Prefix) (netip.Prefix, bool)) (netip.Prefix, bool) {
	var avoid []netip.Prefix
	for _, h := range hosts {
		if h.Prefix.Addr().Is4() {
			avoid = append(avoid, h.Prefix)
		}
	}
	for {
		if subnet, ok := find(avoid); ok || len(avoid) == 0 {
			return subnet, ok
		}
		widest := slices.MinFunc(avoid, func(a, b netip.Prefix) int { return a.Bits() - b.Bits() })
		avoid = slices.DeleteFunc(avoid, func(p netip.Prefix) bool { return p.Bits() == widest.Bits() })
	}
}

func overlappingHost(hosts []HostNetwork, subnet netip.Prefix) (HostNetwork, bool) {
	for _, h := range hosts {
		if h.Prefix.Overlaps(subnet) {
			return h, true
		}
	}
	return HostNetwork{}, false
}

// OverlapWarning describes the first overlap between n and a host network, or
// returns "" if there is none.
func OverlapWarning(n *state.Network, hosts []HostNetwork) string {
	for _, p := range n.Pools {
		if h, ok := overlappingHost(hosts, p.Subnet); ok {
			return fmt.Sprintf("subnet %s of network %s overlaps with host network %s on node %s; its tasks cannot reach outside addresses in that subnet. If they need to, create the network with another subnet",
				p.Subnet, n.Spec.Name, h.Prefix, h.Node)
		}
	}
	return ""
}

// CheckMeshPool refuses a mesh pool that overlaps with a host network. The pool
// cannot be changed later, so a warning would come too late.
func CheckMeshPool(pool netip.Prefix, hosts []HostNetwork) error {
	if h, ok := overlappingHost(hosts, pool); ok {
		return apierr.Invalid("MeshPool: %s overlaps with this host's network %s; choose another --mesh-pool, or omit it to have one chosen", pool, h.Prefix)
	}
	return nil
}

// FreeMeshPool returns the default mesh pool or, if hosts use it, the next lower
// block of 10.0.0.0/8 that they do not use and that contains none of addrPools.
func FreeMeshPool(addrPools []string, hosts []HostNetwork) netip.Prefix {
	bits, within := DefaultMeshPool().Bits(), netip.MustParsePrefix(defaultPool)
	pool, ok := avoidHosts(hosts, func(avoid []netip.Prefix) (netip.Prefix, bool) {
		for p := DefaultMeshPool(); within.Overlaps(p); p = netip.PrefixFrom(p.Addr().Prev(), bits).Masked() {
			contains := func(text string) bool {
				other, err := netip.ParsePrefix(text)
				return err == nil && other.Bits() >= bits && other.Overlaps(p)
			}
			if !slices.ContainsFunc(avoid, p.Overlaps) && !slices.ContainsFunc(addrPools, contains) {
				return p, true
			}
		}
		return netip.Prefix{}, false
	})
	if !ok {
		return DefaultMeshPool()
	}
	return pool
}
