package filter

import (
	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// Name prefixes of overlay bridges and of the host ends of ingress interfaces.
const (
	bridgePrefix  = owned + "b"
	ingressPrefix = owned + "t"
)

// OverlayMark marks replies to connections that a container opened through an
// overlay bridge. Policy routing needs it because overlay subnets are not in
// the host's main routing table.
const OverlayMark = markOurs | 0xffff

// isolate restricts containers to their own networks, published ports and the
// outside. An accept here only ends this chain: DOCKER-USER still applies.
func (b *batch) isolate(w Want) {
	add := b.chain("isolation", nftables.ChainTypeFilter, nftables.ChainHookForward, prioFilter+1)
	add(ctEstablished(), accept())
	add(iif(w.TunnelLink), oif(w.TunnelLink), accept()) // relayed between two nodes
	b.dropStale(add)
	add(loadIIF(), []expr.Any{&expr.Meta{Key: expr.MetaKeyOIFNAME, Register: second16}}, in(b.sets[setBridges]), accept())
	add(loadIIF(), in(b.sets[setInternal]), refuse(unix.IPPROTO_TCP))
	add(loadIIF(), in(b.sets[setInternal]), drop())
	add(ctTranslated(), accept())
	// The node that received the connection has translated it.
	add(iif(w.MeshLink), oifPrefix(ingressPrefix), accept())
	add(iif(w.MeshLink), oif(w.MeshBridge), accept())
	add(iif(w.MeshLink), drop())
	const neighborSolicitation, neighborAdvertisement = 135, 136
	for _, kind := range []byte{neighborSolicitation, neighborAdvertisement} {
		isKind := []expr.Any{payload(expr.PayloadBaseTransportHeader, 0, 1, reg), cmp(expr.CmpOpEq, []byte{kind})}
		add(iif(w.MeshBridge), oif(w.MeshBridge), proto(unix.IPPROTO_ICMPV6), isKind, accept())
	}
	add(oifPrefix(owned), drop())
	// The engine's own isolation does not know ingress interfaces.
	add(iifPrefix(ingressPrefix), oifPrefix("docker"), drop())
	add(iifPrefix(ingressPrefix), oifPrefix("br-"), drop())

	// From an internal network, the only service on the host is DNS.
	input := b.chain("isolation_in", nftables.ChainTypeFilter, nftables.ChainHookInput, prioFilter+1)
	input(loadIIF(), notIn(b.sets[setInternal]), accept())
	input(ctEstablished(), accept())
	input(ctTranslated(), accept())
	input(refuse(unix.IPPROTO_TCP))
	input(notProto(unix.IPPROTO_ICMP), notProto(unix.IPPROTO_ICMPV6), drop())
}

func addBridges(add func(set string, key []byte), w Want) {
	for _, name := range w.Bridges {
		add(setBridges, append(linkName(name), linkName(name)...))
	}
	for _, name := range w.Internal {
		add(setInternal, linkName(name))
	}
	for _, name := range w.PolicyBridges {
		add(setPolicyBridges, linkName(name))
	}
}

// markOverlayReplies applies OverlayMark. prerouting adds a rule to the chain
// that marks incoming packets.
func (b *batch) markOverlayReplies(prerouting func(...[]expr.Any)) {
	remember := []expr.Any{
		&expr.Immediate{Register: reg, Data: binaryutil.NativeEndian.PutUint32(OverlayMark)},
		&expr.Ct{Register: reg, Key: expr.CtKeyMARK, SourceRegister: true},
	}
	prerouting(iifPrefix(bridgePrefix), ctDirection(0), remember, accept())
	// A mark would also route the enclosing VXLAN packet. Only masqueraded
	// connections lead from one bridge to another, through a host-mode port.
	const masqueraded = 1 << 4 // IPS_SRC_NAT
	prerouting(ctHas(expr.CtKeySTATUS, masqueraded), ctFromOverlay(), setMark())
	prerouting(iifPrefix(bridgePrefix), accept())
	output := b.chain("origin_out", nftables.ChainTypeRoute, nftables.ChainHookOutput, prioMark)
	output(ctDirection(1), ctFromOverlay(), setMark())
}

// ctFromOverlay matches connections with OverlayMark and leaves it in reg.
func ctFromOverlay() []expr.Any {
	return []expr.Any{&expr.Ct{Register: reg, Key: expr.CtKeyMARK}, cmp(expr.CmpOpEq, binaryutil.NativeEndian.PutUint32(OverlayMark))}
}

func setMark() []expr.Any {
	return []expr.Any{&expr.Meta{Key: expr.MetaKeyMARK, SourceRegister: true, Register: reg}}
}

// linkAndDestination loads the key of the sets that tie a VIP to its bridge.
func linkAndDestination(f family) []expr.Any {
	return rule(isFamily(f), loadIIF(), []expr.Any{daddr(f, second16)})
}

func loadIIF() []expr.Any { return []expr.Any{&expr.Meta{Key: expr.MetaKeyIIFNAME, Register: reg}} }

func iifPrefix(p string) []expr.Any { return meta(expr.MetaKeyIIFNAME, expr.CmpOpEq, []byte(p)) }

func oifPrefix(p string) []expr.Any { return meta(expr.MetaKeyOIFNAME, expr.CmpOpEq, []byte(p)) }

func ctEstablished() []expr.Any {
	return ctHas(expr.CtKeySTATE, expr.CtStateBitESTABLISHED|expr.CtStateBitRELATED)
}

func ctTranslated() []expr.Any { return ctHas(expr.CtKeySTATUS, 1<<5) } // IPS_DST_NAT

func ctHas(key expr.CtKey, bits uint32) []expr.Any {
	return []expr.Any{
		&expr.Ct{Register: reg, Key: key},
		&expr.Bitwise{SourceRegister: reg, DestRegister: reg, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(bits), Xor: make([]byte, 4)},
		cmp(expr.CmpOpNeq, make([]byte, 4)),
	}
}
