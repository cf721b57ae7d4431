package filter

import (
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// StalePeer is a node whose forwarding entries are out of date. An address that it sends
// to may belong to another service by now, so it may connect only to those in Allowed.
type StalePeer struct {
	Mark    uint32       // as in Want.Marks
	Sources []netip.Addr // of its VXLAN packets, with and without encryption
	Allowed []netip.Addr // local endpoints that it knows
}

// setStale has the marks of stale peers.
const setStale = "stale"

// staleSources names the map from a stale peer's address to its mark.
func (f family) staleSources() string { return "stale_" + f.addr.Name }

// staleAllowed names the set of the marks of stale peers, each with an address that it may reach.
func (f family) staleAllowed() string { return "allowed_" + f.addr.Name }

func addStaleShapes(shapes map[string]nftables.Set) {
	shapes[setStale] = nftables.Set{KeyType: nftables.TypeMark, KeyByteOrder: binaryutil.NativeEndian}
	for _, f := range families() {
		shapes[f.staleSources()] = nftables.Set{KeyType: f.addr, IsMap: true, DataType: nftables.TypeMark}
		shapes[f.staleAllowed()] = nftables.Set{KeyType: nftables.MustConcatSetType(nftables.TypeMark, f.addr), Concatenation: true}
	}
}

func addStaleElements(elements map[string][]nftables.SetElement, peers []StalePeer) {
	add := func(set string, e nftables.SetElement) { elements[set] = append(elements[set], e) }
	for _, p := range peers {
		mark := binaryutil.NativeEndian.PutUint32(p.Mark)
		add(setStale, nftables.SetElement{Key: mark})
		for _, a := range unmapped(p.Sources) {
			add(familyOf(a).staleSources(), nftables.SetElement{Key: a.AsSlice(), Val: mark})
		}
		for _, a := range p.Allowed {
			add(familyOf(a).staleAllowed(), nftables.SetElement{Key: slices.Concat(mark, a.AsSlice())})
		}
	}
}

// markStale marks the VXLAN packets of stale peers. The packet inside keeps the mark.
// vni loads the VXLAN ID.
func (b *batch) markStale(add func(...[]expr.Any), w Want, vni []expr.Any) {
	port, sealedPort := dport(uint16(w.Port)), dport(uint16(w.SealedPort)) //nolint:gosec // ports
	for _, f := range families() {
		mark := rule([]expr.Any{saddr(f)}, mapped(b.sets[f.staleSources()]), setMark())
		add(isFamily(f), proto(unix.IPPROTO_UDP), port, vni, in(b.sets[setVNIs]), mark)
		add(isFamily(f), proto(unix.IPPROTO_UDP), sealedPort, mark)
	}
}

// dropStale drops what stale peers send to endpoints that they do not know.
func (b *batch) dropStale(add func(...[]expr.Any)) {
	mark := []expr.Any{&expr.Meta{Key: expr.MetaKeyMARK, Register: reg}}
	for _, f := range families() {
		add(isFamily(f), mark, in(b.sets[setStale]), []expr.Any{daddr(f, second4)}, notIn(b.sets[f.staleAllowed()]), drop())
	}
}
