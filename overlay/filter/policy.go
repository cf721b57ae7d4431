package filter

import (
	"encoding/binary"
	"encoding/hex"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"shoal/api/netpolicy"
)

// Policy blocks the new connections to or from one local address that no rule allows. A map leads
// from the address to its chain, so the cost of a connection does not grow with the number of policies.
type Policy struct {
	Addr   netip.Addr
	Egress bool
	Rules  []PolicyRule
}

// PolicyRule allows connections with Tasks, or with Subnet, or else with everyone. All addresses
// are of the policy's family.
type PolicyRule struct {
	Tasks  []netip.Addr
	Subnet netip.Prefix
	Except []netip.Prefix
	Ports  []netpolicy.Port // none: all
}

// setPolicyBridges has Want.PolicyBridges.
const setPolicyBridges = "policy_bridges"

// meshLinkName is the interface on which other nodes forward outside clients.
const meshLinkName = owned + "0"

func directionName(egress bool) string {
	if egress {
		return "egress"
	}
	return "ingress"
}

// policies names the map from local addresses to their chains.
func (f family) policies(egress bool) string { return directionName(egress) + "_" + f.addr.Name }

func addPolicyShapes(shapes map[string]nftables.Set) {
	shapes[setPolicyBridges] = nftables.Set{KeyType: nftables.TypeIFName, KeyByteOrder: binaryutil.NativeEndian}
	for _, f := range families() {
		shapes[f.policies(false)], shapes[f.policies(true)] = shapes[f.vips], shapes[f.vips]
	}
}

func (p Policy) equal(o Policy) bool {
	return p.Addr == o.Addr && p.Egress == o.Egress && slices.EqualFunc(p.Rules, o.Rules, func(a, b PolicyRule) bool {
		return a.Subnet == b.Subnet && slices.Equal(a.Tasks, b.Tasks) && slices.Equal(a.Except, b.Except) && slices.Equal(a.Ports, b.Ports)
	})
}

func policyTarget(p Policy) target {
	key := p.Addr.AsSlice()
	chain := directionName(p.Egress) + "-" + hex.EncodeToString(key)
	return target{chain: chain, verdicts: familyOf(p.Addr).policies(p.Egress), keys: [][]byte{key}, policy: p}
}

// enforcePolicies adds a base chain for each direction, since a connection must pass both. They follow
// destination NAT, so they see the task behind a VIP or a published port. The host is no exception:
// the engine's proxy connects on behalf of others.
func (b *batch) enforcePolicies(w Want) {
	if len(w.Policies) == 0 {
		return
	}
	ingress, fromHost := b.policyChain("policy_ingress", nftables.ChainHookForward), b.policyChain("policy_from_host", nftables.ChainHookOutput)
	egress, toHost := b.policyChain("policy_egress", nftables.ChainHookForward), b.policyChain("policy_to_host", nftables.ChainHookInput)
	toHost(ctTranslated(), accept()) // the resolver

	// Link-local addresses do not identify a task.
	v6, linkLocal := families()[1], within(netip.MustParsePrefix("fe80::/10"))
	onBridge := rule(isFamily(v6), loadIIF(), in(b.sets[setPolicyBridges]))
	ingress(onBridge, []expr.Any{daddr(v6, reg)}, linkLocal, drop())
	egress(onBridge, []expr.Any{saddr(v6)}, linkLocal, drop())
	toHost(onBridge, []expr.Any{saddr(v6)}, linkLocal, drop())
	for _, f := range families() {
		toItself := rule(isFamily(f), []expr.Any{saddr(f), daddr(f, f.second)}, in(b.sets[f.own]), iifPrefix(bridgePrefix), accept())
		ingress(toItself)
		egress(toItself)
		to := rule(isFamily(f), oifPrefix(owned), []expr.Any{daddr(f, reg)}, verdictOf(b.sets[f.policies(false)]))
		ingress(to)
		fromHost(to)
		// After destination NAT, the output hook still reports the interface of the original route.
		fromHost(isFamily(f), ctTranslated(), []expr.Any{daddr(f, reg)}, verdictOf(b.sets[f.policies(false)]))
		from := rule(isFamily(f), iifOurs(), notIIF(w.MeshLink), []expr.Any{saddr(f)}, verdictOf(b.sets[f.policies(true)]))
		egress(from)
		toHost(from)
		if w.GuardMesh {
			sourceTwice := []expr.Any{saddr(f), payload(expr.PayloadBaseNetworkHeader, f.src, f.length, f.second)}
			ingress(isFamily(f), oifPrefix(ingressPrefix), []expr.Any{daddr(f, reg), daddr(f, f.second)}, notIn(b.sets[f.own]), drop())
			egress(isFamily(f), iifPrefix(ingressPrefix), sourceTwice, notIn(b.sets[f.own]), drop())
		}
	}
}

// policyChain starts a base chain with what always passes.
func (b *batch) policyChain(name string, hook *nftables.ChainHook) func(...[]expr.Any) {
	const firstNeighborType, lastNeighborType = 135, 136
	add := b.chain(name, nftables.ChainTypeFilter, hook, prioFilter+2)
	add(ctEstablished(), accept())
	add(proto(unix.IPPROTO_ICMPV6), transportField(0, []byte{firstNeighborType}, []byte{lastNeighborType}), accept())
	return add
}

// transportField matches a field of the transport header against a range.
func transportField(offset uint32, first, last []byte) []expr.Any {
	load := payload(expr.PayloadBaseTransportHeader, offset, uint32(len(first)), reg) //nolint:gosec // 1 or 2
	if slices.Equal(first, last) {
		return []expr.Any{load, cmp(expr.CmpOpEq, first)}
	}
	return []expr.Any{load, cmp(expr.CmpOpGte, first), cmp(expr.CmpOpLte, last)}
}

// allow fills the chain of a policy.
func (b *batch) allow(c *nftables.Chain, p Policy) {
	add := func(parts ...[]expr.Any) {
		b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: c, Exprs: rule(parts...)})
	}
	f := familyOf(p.Addr)
	peer := []expr.Any{saddr(f)}
	if p.Egress {
		peer = []expr.Any{daddr(f, reg)}
	}
	fromContainer := rule(iifOurs(), notIIF(meshLinkName)) // a LAN may have the same addresses
	for _, r := range p.Rules {
		for _, port := range portMatches(r.Ports) {
			if len(r.Tasks) == 0 {
				add(isFamily(f), subnetMatch(peer, r), port, accept())
			}
			for tasks := range slices.Chunk(r.Tasks, maxElements) {
				add(isFamily(f), fromContainer, peer, b.among(f, tasks), port, accept())
			}
		}
	}
	if p.Egress {
		// A rule may learn of a new task a moment late, and the client's next attempt then passes. Rules for other addresses do not lag.
		add(oifForeign(), refuse(unix.IPPROTO_TCP))
	}
	add(drop())
}

func portMatches(ports []netpolicy.Port) (matches [][]expr.Any) {
	if len(ports) == 0 {
		return [][]expr.Any{nil}
	}
	for _, p := range ports {
		first, last := binary.BigEndian.AppendUint16(nil, p.First), binary.BigEndian.AppendUint16(nil, p.Last)
		protocol := protocolOf(p.Protocol)
		if p.Protocol == "sctp" {
			protocol = unix.IPPROTO_SCTP
		}
		matches = append(matches, rule(proto(protocol), transportField(2, first, last)))
	}
	return matches
}

func subnetMatch(peer []expr.Any, r PolicyRule) (match []expr.Any) {
	if r.Subnet.IsValid() {
		match = rule(peer, within(r.Subnet))
	}
	for _, except := range r.Except {
		match = rule(match, peer, mask(except), []expr.Any{cmp(expr.CmpOpNeq, except.Masked().Addr().AsSlice())})
	}
	return match
}

// among matches if reg has one of some distinct addresses.
func (b *batch) among(f family, addrs []netip.Addr) []expr.Any {
	if len(addrs) == 1 {
		return []expr.Any{cmp(expr.CmpOpEq, addrs[0].AsSlice())}
	}
	set := &nftables.Set{Table: b.table, Anonymous: true, Constant: true, KeyType: f.addr}
	elements := make([]nftables.SetElement, len(addrs))
	for i, addr := range addrs {
		elements[i].Key = addr.AsSlice()
	}
	b.note(b.conn.AddSet(set, elements))
	return in(set)
}
