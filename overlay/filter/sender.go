package filter

import (
	"net/netip"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// Senders limits who opens connections on networks with a policy. It holds from a container's first packet, which
// the package source cannot tie to a network yet. That package keeps containers from using each other's addresses.
type Senders struct {
	Bridges []string
	// Addrs and MACs have each address once. A packet needs one of them as its source.
	Addrs []netip.Addr
	MACs  [][6]byte
}

const (
	setSenderBridges = "sender_bridges"
	setSenderMACs    = "sender_macs"
)

func (f family) senders() string { return "sender_" + f.addr.Name }

func addSenderShapes(shapes map[string]nftables.Set) {
	shapes[setSenderBridges] = shapes[setInternal]
	shapes[setSenderMACs] = nftables.Set{KeyType: nftables.TypeEtherAddr}
	for _, f := range families() {
		shapes[f.senders()] = nftables.Set{KeyType: f.addr}
	}
}

func addSenders(add func(set string, key []byte), s Senders) {
	for _, name := range s.Bridges {
		add(setSenderBridges, linkName(name))
	}
	for _, a := range s.Addrs {
		add(familyOf(a).senders(), a.AsSlice())
	}
	for _, mac := range s.MACs {
		add(setSenderMACs, mac[:])
	}
}

// checkSenders drops connections from unused addresses, to which no egress policy would apply.
func (b *batch) checkSenders(s Senders) {
	if len(s.Bridges) == 0 {
		return
	}
	add := b.chain("senders", nftables.ChainTypeFilter, nftables.ChainHookPrerouting, prioMark-1)
	add(loadIIF(), notIn(b.sets[setSenderBridges]), accept())
	add(ctEstablished(), accept())
	for _, f := range families() {
		add(isFamily(f), []expr.Any{saddr(f)}, in(b.sets[f.senders()]), accept())
		add(isFamily(f), []expr.Any{saddr(f), cmp(expr.CmpOpEq, make([]byte, f.length))}, accept())
	}
	v6 := families()[1]
	add(isFamily(v6), []expr.Any{saddr(v6)}, within(netip.MustParsePrefix("fe80::/10")), accept()) // see enforcePolicies
	add([]expr.Any{payload(expr.PayloadBaseLLHeader, 6, 6, reg)}, in(b.sets[setSenderMACs]), accept())
	add(drop())
}
