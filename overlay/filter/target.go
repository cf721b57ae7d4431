package filter

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// target is a service's address, or a published port in one table for both
// families: a chain that picks a backend, and the element that leads there.
type target struct {
	chain    string
	verdicts string // the map that has the element
	keys     [][]byte
	backends []netip.AddrPort // port 0: the one that was asked for
	ports    []PortMap
	Demand
	affinity bool
	canary   Canary
	policy   Policy // if it has an address, the chain filters instead
}

func vipTarget(v VIP) target {
	f := familyOf(v.Addr)
	t := target{chain: "vip-" + hex.EncodeToString(v.Addr.AsSlice()), verdicts: f.vips, keys: [][]byte{v.Addr.AsSlice()}, ports: v.Ports, Demand: v.Demand}
	t.affinity, t.canary = v.Affinity, v.Canary
	for _, b := range v.Backends {
		t.backends = append(t.backends, netip.AddrPortFrom(b, 0))
	}
	return t
}

func portTarget(p Port) target {
	t := target{chain: fmt.Sprintf("port-%s-%d", p.Protocol, p.Port), verdicts: mapPort, backends: p.Backends, Demand: p.Demand}
	t.affinity, t.canary = p.Affinity, p.Canary
	if p.Last != 0 {
		t.chain += fmt.Sprintf("-%d", p.Last)
	}
	for id := range p.ids() {
		t.keys = append(t.keys, portKey(protocolOf(id.protocol), id.number))
	}
	return t
}

func (t target) equal(o target) bool {
	return t.Demand == o.Demand && slices.Equal(t.backends, o.backends) && slices.Equal(t.ports, o.ports) &&
		t.affinity == o.affinity && t.canary == o.canary && t.policy.equal(o.policy)
}

// targetsOf are all targets by the name of their chain.
func targetsOf(w Want) map[string]target {
	m := make(map[string]target, len(w.VIPs)+len(w.Ports))
	for _, v := range w.VIPs {
		t := vipTarget(v)
		m[t.chain] = t
	}
	for _, p := range w.Ports {
		t := portTarget(p)
		m[t.chain] = t
	}
	for _, p := range w.Policies {
		t := policyTarget(p)
		m[t.chain] = t
	}
	return m
}

func (b *batch) addTarget(t target) {
	b.addChain(&nftables.Chain{Name: t.chain, Table: b.table})
	b.choose(t)
	b.add(t.verdicts, t.elements())
}

func (t target) elements() (list []nftables.SetElement) {
	for _, key := range t.keys {
		list = append(list, nftables.SetElement{Key: key, VerdictData: &expr.Verdict{Kind: expr.VerdictGoto, Chain: t.chain}})
	}
	return list
}

func (b *batch) removeTarget(t target) {
	c := &nftables.Chain{Name: t.chain, Table: b.table}
	b.remove(t.verdicts, t.elements())
	b.conn.FlushChain(c)
	b.conn.DelChain(c)
}

func (b *batch) changeTarget(t target) {
	b.conn.FlushChain(&nftables.Chain{Name: t.chain, Table: b.table})
	b.choose(t)
}

// choose fills a target's chain: for each family in which it has backends, one
// of them by chance. What leads to the chain has looked at the protocol.
func (b *batch) choose(t target) {
	c := &nftables.Chain{Name: t.chain, Table: b.table}
	if t.policy.Addr.IsValid() {
		b.allow(c, t.policy)
		return
	}
	b.observe(c, t)
	for _, f := range families() {
		groups := t.groups(f)
		// Mapped ports come first for all groups, so that a connection meets only one condition.
		for _, g := range groups {
			if len(t.ports) > 0 {
				forward := rule(g.condition, b.mapPorts(t.ports, f.second), b.pick(f, g.backends, 0, t.affinity), dnat(f, f.second))
				b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: c, Exprs: forward})
			}
		}
		for _, g := range groups {
			match, second := []expr.Any(nil), uint32(0)
			if t.verdicts == mapPort {
				match = isFamily(f)
			}
			if g.backends[0].Port() != 0 {
				second = f.second
			}
			forward := rule(match, g.condition, b.pick(f, g.backends, second, t.affinity), dnat(f, second))
			b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: c, Exprs: forward})
		}
	}
}

// mapPorts matches the ports that are mapped, and puts the target port into second.
func (b *batch) mapPorts(ports []PortMap, second uint32) []expr.Any {
	key := nftables.MustConcatSetType(nftables.TypeInetProto, nftables.TypeInetService)
	m := &nftables.Set{Table: b.table, Anonymous: true, Constant: true, IsMap: true, KeyType: key, DataType: nftables.TypeInetService}
	elements := make([]nftables.SetElement, len(ports))
	for i, p := range ports {
		elements[i] = nftables.SetElement{Key: portKey(protocolOf(p.Protocol), p.Port), Val: binary.BigEndian.AppendUint16(nil, p.Target)}
	}
	b.note(b.conn.AddSet(m, unique(elements)))
	return append(protoAndPort(), &expr.Lookup{SourceRegister: reg, DestRegister: second, IsDestRegSet: true, SetName: m.Name, SetID: m.ID})
}

// pick puts the address of a backend into reg, and its port into second.
func (b *batch) pick(f family, list []netip.AddrPort, second uint32, affinity bool) []expr.Any {
	if len(list) == 1 {
		one := []expr.Any{&expr.Immediate{Register: reg, Data: list[0].Addr().AsSlice()}}
		if second != 0 {
			one = append(one, &expr.Immediate{Register: second, Data: binary.BigEndian.AppendUint16(nil, list[0].Port())})
		}
		return one
	}
	index := []expr.Any{&expr.Numgen{Register: reg, Modulus: uint32(len(list)), Type: unix.NFT_NG_RANDOM}} //nolint:gosec // small
	if affinity {
		index, list = clientBucket(f), assignBuckets(list)
	}
	data := f.addr
	if second != 0 {
		data = nftables.MustConcatSetType(f.addr, nftables.TypeInetService)
	}
	m := &nftables.Set{Table: b.table, Anonymous: true, Constant: true, IsMap: true, KeyType: nftables.TypeInteger, DataType: data, KeyByteOrder: binaryutil.NativeEndian}
	var elements []nftables.SetElement
	for i, x := range list {
		value := x.Addr().AsSlice()
		if second != 0 {
			value = append(binary.BigEndian.AppendUint16(value, x.Port()), 0, 0)
		}
		elements = append(elements, nftables.SetElement{Key: binaryutil.NativeEndian.PutUint32(uint32(i)), Val: value}) //nolint:gosec // small
	}
	b.note(b.conn.AddSet(m, elements))
	return rule(index, mapped(m))
}
