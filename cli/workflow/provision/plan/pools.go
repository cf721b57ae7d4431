package plan

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// Pools are the address pools of a cluster.
type Pools struct {
	Mesh, Networks netip.Prefix
}

// DefaultPools are those of `shoal init`.
func DefaultPools() Pools {
	return Pools{Mesh: netip.MustParsePrefix("10.252.0.0/14"), Networks: netip.MustParsePrefix("10.0.0.0/8")}
}

// ChoosePools returns the largest pools that overlap with no address or route of the hosts.
func ChoosePools(hosts []Host) (Pools, error) {
	// The engine takes its own bridges from 172.17.0.0 upwards, and may not be installed yet.
	used := []netip.Prefix{netip.MustParsePrefix("172.16.0.0/14")}
	for _, h := range hosts {
		used = append(used, h.Networks...)
		for _, addr := range h.Candidates() {
			used = append(used, netip.PrefixFrom(addr, addr.BitLen()))
		}
	}
	isFree := func(p netip.Prefix) bool { return !slices.ContainsFunc(used, p.Overlaps) }
	mesh := largestBlock(DefaultPools().Mesh.Bits(), isFree)
	networks := largestBlock(DefaultPools().Networks.Bits(), func(p netip.Prefix) bool {
		isInMesh := p.Overlaps(mesh) && p.Bits() >= mesh.Bits()
		return isFree(p) && !isInMesh
	})
	if !mesh.IsValid() || !networks.IsValid() {
		return Pools{}, errors.New("the routes of the hosts leave no address range for the cluster: " +
			"narrow them, or create it on one host with 'shoal init --mesh-pool CIDR --default-addr-pool CIDR'")
	}
	return Pools{mesh, networks}, nil
}

// largestBlock searches from the top of each range, because networks are usually numbered from the bottom.
// The last two are reserved for benchmarks, and are not routed on the internet.
func largestBlock(minBits int, fits func(netip.Prefix) bool) netip.Prefix {
	const maxBits = 16
	for _, text := range []string{"10.0.0.0/8", "172.16.0.0/12", "198.19.0.0/16", "198.18.0.0/16"} {
		for bits := minBits; bits <= maxBits; bits++ {
			within := netip.MustParsePrefix(text)
			first := binary.BigEndian.Uint32(within.Addr().AsSlice())
			for n := uint32(1) << bits >> within.Bits(); n > 0; n-- {
				var addr [4]byte
				binary.BigEndian.PutUint32(addr[:], first+(n-1)<<(32-bits))
				if block := netip.PrefixFrom(netip.AddrFrom4(addr), bits); fits(block) {
					return block
				}
			}
		}
	}
	return netip.Prefix{}
}

// Overlap returns a network of the host that overlaps with a subnet.
func (f Facts) Overlap(subnet netip.Prefix) (netip.Prefix, bool) {
	if i := slices.IndexFunc(f.Networks, subnet.Overlaps); i >= 0 {
		return f.Networks[i], true
	}
	return netip.Prefix{}, false
}

// CheckMeshPool refuses new hosts that use addresses of an existing cluster's routing mesh.
func CheckMeshPool(hosts []Host, pool netip.Prefix) (problems []Problem) {
	for _, h := range hosts {
		if network, ok := h.Overlap(pool); ok && h.Member == nil {
			problems = append(problems, Problem{h.Name, fmt.Sprintf("has a route to %s, which overlaps with the cluster's routing mesh, %s: "+
				"narrow that route, or give all hosts to 'shoal cluster create' for a new cluster with other addresses", network, pool)})
		}
	}
	return problems
}
