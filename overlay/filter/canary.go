package filter

import (
	"net/netip"
	"slices"

	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// backendGroup shares the connections that meet its condition evenly.
type backendGroup struct {
	condition []expr.Any
	backends  []netip.AddrPort
}

// groups returns the backends of a family in the order of their rules. The last group has no condition.
func (t target) groups(f family) []backendGroup {
	var canary, stable backendGroup
	for i, b := range t.backends {
		switch {
		case b.Addr().Is4() != (f.nfproto == unix.NFPROTO_IPV4):
		case i < len(t.backends)-t.canary.Backends:
			stable.backends = append(stable.backends, b)
		default:
			canary.backends = append(canary.backends, b)
		}
	}
	if len(canary.backends) > 0 && len(stable.backends) > 0 {
		canary.condition = share(f, t.canary.Weight, t.affinity)
	}
	return slices.DeleteFunc([]backendGroup{canary, stable}, func(g backendGroup) bool { return len(g.backends) == 0 })
}

// share matches a percentage of connections or, with affinity, of clients. Those clients still match a higher one.
func share(f family, percent uint32, affinity bool) []expr.Any {
	draw := []expr.Any{&expr.Numgen{Register: reg, Modulus: 100, Type: unix.NFT_NG_RANDOM}}
	if affinity { // with the seed of clientBucket, a group would use only some of its buckets
		hash := &expr.Hash{SourceRegister: reg, DestRegister: reg, Length: f.length, Modulus: 100, Seed: 2, Type: expr.HashTypeJenkins}
		draw = rule(isFamily(f), []expr.Any{saddr(f), hash})
	}
	// The kernel compares bytes, which orders numbers below 256 correctly in either byte order.
	return append(draw, &expr.Cmp{Op: expr.CmpOpLt, Register: reg, Data: binaryutil.NativeEndian.PutUint32(percent)})
}
