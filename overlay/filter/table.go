package filter

import (
	"encoding/binary"
	"net/netip"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// TableName is our table, of the family inet.
const TableName = "shoal"

// owned is the beginning of the names of all links of ours.
const owned = "shoal"

// maxElements of one message: a list of elements must fit 64 KiB.
const maxElements = 400

// Priorities of the base chains. Ours come before the engine's, which are at
// the standard ones: what we have translated it leaves alone.
const (
	prioGuard  = -310 // before connections are tracked
	prioZones  = -305
	prioMark   = -160 // after that
	prioDNAT   = -110
	prioFilter = -10
	prioSNAT   = 90
)

// batch is one transaction on our table.
type batch struct {
	conn  *nftables.Conn
	table *nftables.Table
	sets  map[string]*nftables.Set
	err   error
	// exempt matches traffic to published ports that belongs to host programs.
	exempt [][]expr.Any
	queue  queueFunc
	unused leftovers
}

func newBatch(conn *nftables.Conn) *batch {
	t := &nftables.Table{Name: TableName, Family: nftables.TableFamilyINet}
	return &batch{conn: conn, table: t, sets: map[string]*nftables.Set{}}
}

func (b *batch) note(err error) {
	if b.err == nil {
		b.err = err
	}
}

// set names one that is there, or makes it, with its elements.
func (b *batch) set(s nftables.Set, elements []nftables.SetElement) {
	s.Table = b.table
	b.sets[s.Name] = &s
	first := elements[:min(len(elements), maxElements)]
	b.note(b.conn.AddSet(&s, first))
	b.add(s.Name, elements[len(first):])
}

func (b *batch) add(name string, elements []nftables.SetElement) {
	for len(elements) > 0 {
		n := min(len(elements), maxElements)
		b.note(b.conn.SetAddElements(b.known(name), elements[:n]))
		elements = elements[n:]
	}
}

func (b *batch) remove(name string, elements []nftables.SetElement) {
	for len(elements) > 0 {
		n := min(len(elements), maxElements)
		b.note(b.conn.SetDeleteElements(b.known(name), elements[:n]))
		elements = elements[n:]
	}
}

// known is a set of the table in the kernel, by its name.
func (b *batch) known(name string) *nftables.Set {
	if s := b.sets[name]; s != nil {
		return s
	}
	s := shapes()[name]
	s.Table, s.Name = b.table, name
	if name == mapZones {
		s.Table = zonesTable()
	}
	b.sets[name] = &s
	return &s
}

// The names of the table's sets and maps beside those of each family.
const (
	setPorts    = "ports"  // published ports
	mapPort     = "port"   // to the chain of each
	mapMarks    = "marks"  // of nodes, by MAC address
	setPeers4   = "peers4" // who may send VXLAN
	setPeers6   = "peers6"
	setAllVIPs6 = "all_vips6"
	setVNIs     = "vnis"     // which are ours, unencrypted
	setBridges  = "bridges"  // each overlay bridge, paired with itself
	setInternal = "internal" // bridges of internal networks
	setGateways = "gateways" // where containers ask for names
)

// shapes are the sets and maps by name, without elements.
func shapes() map[string]nftables.Set {
	pair := nftables.MustConcatSetType(nftables.TypeInetProto, nftables.TypeInetService)
	m := map[string]nftables.Set{
		setPorts:    {KeyType: pair, Concatenation: true},
		mapPort:     {KeyType: pair, Concatenation: true, IsMap: true, DataType: nftables.TypeVerdict},
		mapMarks:    {KeyType: nftables.TypeEtherAddr, IsMap: true, DataType: nftables.TypeMark},
		mapZones:    {KeyType: nftables.TypeEtherAddr, IsMap: true, DataType: nftables.TypeInetService}, // any type of 16 bits
		setAllVIPs6: {KeyType: nftables.TypeIP6Addr},
		setPeers4:   {KeyType: nftables.TypeIPAddr},
		setPeers6:   {KeyType: nftables.TypeIP6Addr},
		setVNIs:     {KeyType: nftables.TypeInteger},
		setBridges:  {KeyType: nftables.MustConcatSetType(nftables.TypeIFName, nftables.TypeIFName), Concatenation: true},
		setInternal: {KeyType: nftables.TypeIFName, KeyByteOrder: binaryutil.NativeEndian},
		setGateways: {KeyType: nftables.TypeIPAddr},
	}
	for _, f := range families() {
		m[f.vips] = nftables.Set{KeyType: f.addr, IsMap: true, DataType: nftables.TypeVerdict}
		m[f.vipSet] = nftables.Set{KeyType: nftables.MustConcatSetType(nftables.TypeIFName, f.addr), Concatenation: true}
		m[f.own] = nftables.Set{KeyType: nftables.MustConcatSetType(f.addr, f.addr), Concatenation: true}
		m[f.starting] = nftables.Set{KeyType: f.addr}
		m[f.startingOn] = m[f.vipSet]
	}
	addStaleShapes(m)
	addPolicyShapes(m)
	addSenderShapes(m)
	return m
}

func (b *batch) chain(name string, kind nftables.ChainType, hook *nftables.ChainHook, priority int) func(...[]expr.Any) {
	c := b.addChain(&nftables.Chain{
		Name: name, Table: b.table, Type: kind, Hooknum: hook, Policy: new(nftables.ChainPolicyAccept),
		Priority: new(nftables.ChainPriority(priority)), //nolint:gosec // small
	})
	return func(parts ...[]expr.Any) {
		b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: c, Exprs: rule(parts...)})
	}
}

// natChain is chain for NAT rules, which it installs twice in a row. A packet that
// is inside a chain when a transaction commits runs the old rules against the new
// sets, finds no backend and would be refused. The second chain then translates it
// with the new rules. The kernel skips it for a packet that the first one translated.
func (b *batch) natChain(name string, hook *nftables.ChainHook, priority int) func(...[]expr.Any) {
	first, retry := b.chain(name, nftables.ChainTypeNAT, hook, priority), b.chain(name+"_retry", nftables.ChainTypeNAT, hook, priority+1)
	return func(parts ...[]expr.Any) {
		first(parts...)
		retry(parts...)
	}
}

func (b *batch) addSets(w Want) {
	elements := elementsOf(w)
	for name, shape := range shapes() {
		if name == mapZones {
			continue // stands in another table
		}
		shape.Name = name
		if shape.IsMap && shape.DataType == nftables.TypeVerdict {
			b.set(shape, nil) // the chains that it names come first
			continue
		}
		b.set(shape, elements[name])
	}
}

// build fills a table that has no rules and no elements.
func (b *batch) build(w Want) {
	b.addSets(w)
	b.guard(w)
	b.mark(w)
	b.addCounters(w.Counters)
	for _, t := range targetsOf(w) {
		b.addTarget(t)
	}
	b.translate(w)
	b.queueStarting(w)
	b.refuseRest()
	b.forward(w)
	b.isolate(w)
	b.enforcePolicies(w)
	b.checkSenders(w.Senders)
}

// guard keeps out what must not come in, before connections are tracked.
func (b *batch) guard(w Want) {
	in4, in6 := b.sets[setPeers4], b.sets[setPeers6]
	pre := b.chain("guard", nftables.ChainTypeFilter, nftables.ChainHookPrerouting, prioGuard)
	pre(iif("lo"), accept())
	pre(proto(unix.IPPROTO_UDP), dport(uint16(w.SealedPort)), notIIF(w.TunnelLink), drop()) //nolint:gosec // a port
	// The number of the network stands behind 8 bytes of UDP and 4 of VXLAN; the
	// kernel itself refuses a last byte that is not 0.
	vni := []expr.Any{payload(expr.PayloadBaseTransportHeader, 12, 4, reg)}
	b.markStale(pre, w, vni)
	pre(iif(w.TunnelLink), proto(unix.IPPROTO_UDP), dport(uint16(w.Port)), accept()) //nolint:gosec // a port
	for i, f := range families() {
		peers := []*nftables.Set{in4, in6}[i]
		pre(isFamily(f), proto(unix.IPPROTO_UDP), dport(uint16(w.Port)), vni, in(b.sets[setVNIs]), []expr.Any{saddr(f)}, notIn(peers), drop()) //nolint:gosec // a port
	}
	// Masquerading would give a container's VXLAN frames the address of a peer.
	pre(proto(unix.IPPROTO_UDP), dport(uint16(w.Port)), iifOurs(), vni, in(b.sets[setVNIs]), drop())
	pre(iifPrefix(ingressPrefix), sourceIsElsewhere(), drop())
	v4, v6 := families()[0], families()[1]
	// IPv6 VIPs are local addresses for every interface; IPv4 VIPs only for their bridge.
	pre(isFamily(v6), []expr.Any{daddr(v6, reg)}, in(b.sets[setAllVIPs6]), linkAndDestination(v6), notIn(b.sets[v6.vipSet]), drop())
	pre(isFamily(v4), []expr.Any{daddr(v4, reg)}, within(v4.loopback), drop())
	for _, pool := range w.MeshPools {
		f := familyOf(pool.Addr())
		pre(iifForeign(), isFamily(f), []expr.Any{daddr(f, reg)}, within(pool), drop())
	}
	out := b.chain("guard_out", nftables.ChainTypeFilter, nftables.ChainHookOutput, prioGuard)
	out(oif("lo"), accept())
	out(proto(unix.IPPROTO_UDP), dport(uint16(w.SealedPort)), notOIF(w.TunnelLink), drop()) //nolint:gosec // a port
	b.noteUsed(w, out)
}

// markSpace are the bits of a mark that say that it is ours.
const (
	markOurs  = 0x5a000000
	markSpace = 0xff000000
)

// mark notes which node a connection came by, and has its replies go back
// there.
func (b *batch) mark(w Want) {
	add := b.chain("origin", nftables.ChainTypeFilter, nftables.ChainHookPrerouting, prioMark)
	source := []expr.Any{payload(expr.PayloadBaseLLHeader, 6, 6, reg)}
	keep := []expr.Any{&expr.Ct{Register: reg, Key: expr.CtKeyMARK, SourceRegister: true}}
	b.markOverlayReplies(add)
	// Requests carry the mark too, for reverse path filtering.
	add(iif(w.MeshLink), ctDirection(0), source, mapped(b.sets[mapMarks]), keep, setMark())
	mark := []expr.Any{&expr.Ct{Register: reg, Key: expr.CtKeyMARK}}
	isOurs := []expr.Any{
		&expr.Bitwise{SourceRegister: reg, DestRegister: reg, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(markSpace), Xor: make([]byte, 4)},
		cmp(expr.CmpOpEq, binaryutil.NativeEndian.PutUint32(markOurs)),
	}
	add(ctDirection(1), mark, isOurs, mark, setMark())
}

// translate leads to backends, and keeps replies on their way.
func (b *batch) translate(w Want) {
	pre := b.natChain("backends", nftables.ChainHookPrerouting, prioDNAT)
	pre(notProto(unix.IPPROTO_TCP), notProto(unix.IPPROTO_UDP), verdict(expr.VerdictReturn)) // the rest is this host's
	v4 := families()[0]
	if w.Resolver.IsValid() {
		to := []expr.Any{
			&expr.Immediate{Register: reg, Data: w.Resolver.Addr().AsSlice()},
			&expr.Immediate{Register: second4, Data: binary.BigEndian.AppendUint16(nil, w.Resolver.Port())},
		}
		for _, p := range []byte{unix.IPPROTO_UDP, unix.IPPROTO_TCP} {
			pre(iifOurs(), isFamily(v4), []expr.Any{daddr(v4, reg)}, in(b.sets[setGateways]), proto(p), dport(53), to, dnat(v4, second4))
		}
	}
	for _, f := range families() {
		pre(linkAndDestination(f), in(b.sets[f.vipSet]), []expr.Any{daddr(f, reg)}, verdictOf(b.sets[f.vips]))
	}
	b.exemptHostPorts(pre)
	pre(iifOurs(), isFamily(v4), []expr.Any{daddr(v4, reg)}, in(b.sets[setGateways]), protoAndPort(), verdictOf(b.sets[mapPort]))
	pre(toThisHost(), protoAndPort(), verdictOf(b.sets[mapPort]))
	out := b.natChain("backends_out", nftables.ChainHookOutput, prioDNAT)
	// The kernel routes nothing from ::1 to another link, whatever it is turned
	// into: such calls are refused at once, and clients turn to 127.0.0.1.
	v6 := families()[1]
	out(isFamily(v6), []expr.Any{daddr(v6, reg)}, within(v6.loopback), accept())
	b.exemptHostPorts(out)
	out(toThisHost(), protoAndPort(), verdictOf(b.sets[mapPort]))
	b.source(w)
}

func (b *batch) exemptHostPorts(add func(...[]expr.Any)) {
	for _, match := range b.exempt {
		add(match, accept())
	}
}

// source masquerades the connections whose replies could not return otherwise.
func (b *batch) source(w Want) {
	post := b.natChain("sources", nftables.ChainHookPostrouting, prioSNAT)
	masquerade := []expr.Any{&expr.Masq{}}
	for _, f := range families() {
		post(isFamily(f), []expr.Any{saddr(f), daddr(f, f.second)}, in(b.sets[f.own]), masquerade)
		post(oifPrefix(owned), isFamily(f), []expr.Any{saddr(f)}, within(f.loopback), masquerade)
	}
	post(ctFromOverlay(), meta(expr.MetaKeyOIFNAME, expr.CmpOpNeq, []byte(bridgePrefix)), masquerade)
	for _, h := range w.Homes {
		f := familyOf(h.Addr)
		same := []expr.Any{saddr(f), cmp(expr.CmpOpEq, h.Addr.AsSlice()), daddr(f, reg)}
		post(oif(w.MeshLink), isFamily(f), same, within(h.Mesh), masquerade)
	}
	for _, pool := range w.MeshPools {
		f := familyOf(pool.Addr())
		post(isFamily(f), []expr.Any{saddr(f)}, within(pool), meta(expr.MetaKeyOIFNAME, expr.CmpOpNeq, []byte(owned)), masquerade)
		// The other end of a tunnel accepts only this node's address, also for what this node relays.
		post(oif(w.TunnelLink), isFamily(f), []expr.Any{saddr(f)}, outside(pool), masquerade)
	}
}

// refuseRest answers for services and ports that nobody serves: packets to
// them that no backend took arrive at this host itself.
func (b *batch) refuseRest() {
	add := b.chain("refusals", nftables.ChainTypeFilter, nftables.ChainHookInput, prioFilter)
	for _, p := range []byte{unix.IPPROTO_TCP, unix.IPPROTO_UDP} {
		for _, f := range families() {
			add(linkAndDestination(f), in(b.sets[f.vipSet]), refuse(p))
		}
	}
	b.exemptHostPorts(add)
	add(ctEstablished(), accept()) // the host's own connections may use a published port as their source
	add(ctTranslated(), accept())
	for _, p := range []byte{unix.IPPROTO_TCP, unix.IPPROTO_UDP} {
		add(proto(p), protoAndPort(), in(b.sets[setPorts]), toThisHost(), refuse(p))
	}
}

func (b *batch) forward(w Want) {
	add := b.chain("segments", nftables.ChainTypeFilter, nftables.ChainHookForward, prioFilter)
	add(oif(w.MeshLink), clampMSS())
	add(iif(w.MeshLink), clampMSS())
}

// elementsOf are the elements of all sets and maps but those of verdicts.
func elementsOf(w Want) map[string][]nftables.SetElement {
	m := map[string][]nftables.SetElement{}
	add := func(name string, key []byte) { m[name] = append(m[name], nftables.SetElement{Key: key}) }
	for _, v := range w.VIPs {
		bridge := v.Bridge
		if bridge == "" {
			bridge = w.MeshBridge
		}
		add(familyOf(v.Addr).vipSet, append(linkName(bridge), v.Addr.AsSlice()...))
		if v.Addr.Is6() {
			add(setAllVIPs6, v.Addr.AsSlice())
		}
	}
	addBridges(add, w)
	addSenders(add, w.Senders)
	for _, p := range w.Ports {
		for _, key := range portTarget(p).keys {
			add(setPorts, key)
		}
	}
	addStarting(add, w.Starting)
	addStaleElements(m, w.Stale)
	for _, a := range w.Local {
		add(familyOf(a).own, append(a.AsSlice(), a.AsSlice()...))
	}
	for _, a := range unmapped(w.Peers) {
		if a.Is4() {
			add(setPeers4, a.AsSlice())
		} else {
			add(setPeers6, a.AsSlice())
		}
	}
	for _, vni := range w.VNIs {
		add(setVNIs, binary.BigEndian.AppendUint32(nil, vni<<8))
	}
	for _, a := range w.Gateways {
		if a.Is4() {
			add(setGateways, a.AsSlice())
		}
	}
	for _, x := range w.Marks {
		m[mapMarks] = append(m[mapMarks], nftables.SetElement{Key: x.MAC, Val: binaryutil.NativeEndian.PutUint32(x.Mark)})
		m[mapZones] = append(m[mapZones], nftables.SetElement{Key: x.MAC, Val: zoneOf(x.Mark)})
	}
	for name := range m {
		m[name] = unique(m[name])
	}
	return m
}

func unmapped(list []netip.Addr) []netip.Addr {
	var out []netip.Addr
	for _, a := range list {
		if a.IsValid() {
			out = append(out, a.Unmap())
		}
	}
	return out
}

// unique leaves out the second of two elements with one key: the kernel
// refuses the whole transaction otherwise.
func unique(list []nftables.SetElement) []nftables.SetElement {
	seen := make(map[string]bool, len(list))
	kept := list[:0]
	for _, e := range list {
		if !seen[string(e.Key)] {
			seen[string(e.Key)] = true
			kept = append(kept, e)
		}
	}
	return kept
}
