package source

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// TableName is the table of the family bridge.
const TableName = "shoal_sources"

const (
	// priority precedes br_netfilter, and so connection tracking and the network policies.
	priority = -200
	// maxElements of one message: a list of elements must fit 64 KiB.
	maxElements = 400
	// A key is loaded into firstRegister, and the part that follows a port's index into secondRegister.
	firstRegister  = unix.NFT_REG_1
	secondRegister = unix.NFT_REG32_01
)

func table() *nftables.Table {
	return &nftables.Table{Name: TableName, Family: nftables.TableFamilyBridge}
}

func chain() *nftables.Chain {
	return &nftables.Chain{
		Name: "sources", Table: table(), Type: nftables.ChainTypeFilter,
		Hooknum: nftables.ChainHookPrerouting, Priority: nftables.ChainPriorityRef(priority), Policy: new(nftables.ChainPolicyAccept),
	}
}

func sets() []*nftables.Set {
	var all []*nftables.Set
	for _, name := range []string{setConfined, setPresent} {
		all = append(all, &nftables.Set{Table: table(), Name: name, KeyType: nftables.TypeIFIndex, KeyByteOrder: binaryutil.NativeEndian})
	}
	for _, kind := range []nftables.SetDatatype{nftables.TypeEtherAddr, nftables.TypeIPAddr, nftables.TypeIP6Addr} {
		pair := nftables.MustConcatSetType(nftables.TypeIFIndex, kind)
		all = append(all,
			&nftables.Set{Table: table(), Name: setTaken(int(kind.Bytes)), KeyType: kind},
			&nftables.Set{Table: table(), Name: setOwn(int(kind.Bytes)), KeyType: pair})
	}
	return all
}

// field is a place in a frame.
type field struct {
	base          expr.PayloadBase
	offset, bytes uint32
}

func (f field) load(register uint32) []expr.Any {
	return []expr.Any{&expr.Payload{DestRegister: register, Base: f.base, Offset: f.offset, Len: f.bytes}}
}

// compare looks at as many bytes of the field as value has.
func (f field) compare(op expr.CmpOp, value ...byte) []expr.Any {
	f.bytes = uint32(len(value)) //nolint:gosec // at most an address
	return append(f.load(firstRegister), &expr.Cmp{Op: op, Register: firstRegister, Data: value})
}

// identifies excludes the addresses that every interface may use: the unspecified one, and those of fe80::/16.
func (f field) identifies() []expr.Any {
	isSpecified := f.compare(expr.CmpOpNeq, make([]byte, f.bytes)...)
	if f.bytes != ipv6Bytes {
		return isSpecified
	}
	return slices.Concat(isSpecified, f.compare(expr.CmpOpNeq, 0xfe, 0x80))
}

func (f field) isTaken() []expr.Any {
	return append(f.load(firstRegister), &expr.Lookup{SourceRegister: firstRegister, SetName: setTaken(int(f.bytes))})
}

func (f field) isForeign() []expr.Any {
	lookup := &expr.Lookup{SourceRegister: firstRegister, SetName: setOwn(int(f.bytes)), Invert: true}
	return slices.Concat(loadPort(), f.load(secondRegister), []expr.Any{lookup})
}

func loadPort() []expr.Any {
	return []expr.Any{&expr.Meta{Key: expr.MetaKeyIIF, Register: firstRegister}}
}

func meta(key expr.MetaKey, op expr.CmpOp, value ...byte) []expr.Any {
	return []expr.Any{&expr.Meta{Key: key, Register: firstRegister}, &expr.Cmp{Op: op, Register: firstRegister, Data: value}}
}

func etherType(number uint16) []byte { return binary.BigEndian.AppendUint16(nil, number) }

func hasProtocol(number uint16) []expr.Any {
	return meta(expr.MetaKeyPROTOCOL, expr.CmpOpEq, etherType(number)...)
}

// rules never change, so a container that starts or stops costs only elements.
func rules() [][]expr.Any {
	const link, network, transport = expr.PayloadBaseLLHeader, expr.PayloadBaseNetworkHeader, expr.PayloadBaseTransportHeader
	const neighborAdvertisement = 136
	drop := []expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}}
	isConfined := append(loadPort(), &expr.Lookup{SourceRegister: firstRegister, SetName: setConfined})
	isAdvertisement := slices.Concat(hasProtocol(unix.ETH_P_IPV6), meta(expr.MetaKeyL4PROTO, expr.CmpOpEq, unix.IPPROTO_ICMPV6),
		field{base: transport}.compare(expr.CmpOpEq, neighborAdvertisement))

	all := [][]expr.Any{append(meta(expr.MetaKeyIIFNAME, expr.CmpOpNeq, []byte(portPrefix)...), &expr.Verdict{Kind: expr.VerdictAccept})}
	// br_netfilter ignores tagged frames, and their receiver removes a tag of VLAN 0.
	for _, tag := range []uint16{unix.ETH_P_8021Q, unix.ETH_P_8021AD} {
		isTagged := field{base: link, offset: 2 * macBytes}.compare(expr.CmpOpEq, etherType(tag)...)
		all = append(all, slices.Concat(isTagged, isConfined, drop), slices.Concat(isTagged, field{link, 0, macBytes}.isTaken(), drop))
	}
	for _, sender := range []struct {
		frames []expr.Any
		field
	}{
		{nil, field{link, macBytes, macBytes}},
		{hasProtocol(unix.ETH_P_IP), field{network, 12, ipv4Bytes}},
		{hasProtocol(unix.ETH_P_ARP), field{network, 14, ipv4Bytes}},
		{hasProtocol(unix.ETH_P_IPV6), field{network, 8, ipv6Bytes}},
		{isAdvertisement, field{transport, 8, ipv6Bytes}},
	} {
		// isForeign comes last, so that a frame in this chain during a commit is not dropped for its own new address.
		all = append(all,
			slices.Concat(sender.frames, isConfined, sender.identifies(), sender.isForeign(), drop),
			slices.Concat(sender.frames, sender.isTaken(), sender.isForeign(), drop))
	}
	return all
}

// queueTable writes the rules and empties the sets. It keeps a chain that exists, because a frame could pass a new one
// just before the commit and the old one just after it, and so meet no rule.
func queueTable(conn *nftables.Conn) (err error) {
	conn.FlushTable(conn.AddTable(table()))
	for _, set := range sets() {
		err = errors.Join(err, conn.AddSet(set, nil))
		conn.FlushSet(set)
	}
	sources := conn.AddChain(chain())
	for _, exprs := range rules() {
		conn.AddRule(&nftables.Rule{Table: table(), Chain: sources, Exprs: exprs})
	}
	return err
}

// exemptNewPorts limits the rules to the ports in setPresent, until the table is replaced.
func exemptNewPorts() error {
	var conn nftables.Conn
	isNew := &expr.Lookup{SourceRegister: firstRegister, SetName: setPresent, Invert: true}
	conn.InsertRule(&nftables.Rule{Table: table(), Chain: chain(), Exprs: append(loadPort(), isNew, &expr.Verdict{Kind: expr.VerdictAccept})})
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("nftables: change table %s: %w", TableName, err)
	}
	return nil
}

// queueElements passes the elements of each set to change, which adds or deletes them.
func queueElements(e elements, change func(*nftables.Set, []nftables.SetElement) error) (err error) {
	bySet := map[string][]nftables.SetElement{}
	for key := range e {
		bySet[key.set] = append(bySet[key.set], nftables.SetElement{Key: []byte(key.key)})
	}
	for _, set := range sets() {
		for part := range slices.Chunk(bySet[set.Name], maxElements) {
			err = errors.Join(err, change(set, part))
		}
	}
	return err
}

// hasTable reports whether the kernel has all rules, and exactly these elements.
func hasTable(conn *nftables.Conn, want elements) bool {
	have, err := conn.GetRules(table(), chain())
	if err != nil || len(have) != len(rules()) {
		return false
	}
	count := 0
	for _, set := range sets() {
		list, err := conn.GetSetElements(set)
		isUnwanted := func(e nftables.SetElement) bool { return !want[element{set.Name, string(e.Key)}] }
		if err != nil || slices.ContainsFunc(list, isUnwanted) {
			return false
		}
		count += len(list)
	}
	return count == len(want)
}

// Purge removes the table.
func Purge() error {
	var conn nftables.Conn
	if _, err := conn.ListTableOfFamily(TableName, nftables.TableFamilyBridge); err != nil {
		return nil //nolint:nilerr // there is no table, or the kernel lacks its family
	}
	conn.DelTable(table())
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("nftables: remove table %s: %w", TableName, err)
	}
	return nil
}
