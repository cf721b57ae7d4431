package sandbox

import (
	"fmt"
	"net/netip"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
)

// translation forwards connections from a mesh address to the container's
// primary address, so that they reach programs that listen only there, and so
// that replies from unconnected UDP sockets match their requests.
type translation struct{ mesh, primary netip.Addr }

func (s *Sandbox) translate(list []translation) error {
	conn, err := nftables.New(nftables.WithNetNSFd(int(s.ns)))
	if err != nil {
		return fmt.Errorf("nftables: %w", err)
	}
	for _, t := range list {
		t.add(conn)
	}
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("nftables: %w", err)
	}
	return nil
}

func (t translation) add(conn *nftables.Conn) {
	table := conn.AddTable(&nftables.Table{Name: "shoal", Family: nftables.TableFamily(family(t.mesh))})
	conn.FlushTable(table)
	chain := func(name string, kind nftables.ChainType, hook *nftables.ChainHook, priority nftables.ChainPriority, action ...expr.Any) {
		c := conn.AddChain(&nftables.Chain{Name: name, Table: table, Type: kind, Hooknum: hook, Priority: &priority})
		toMesh := []expr.Any{&expr.Ct{Register: 1, Key: expr.CtKeyDST}, &expr.Cmp{Register: 1, Data: t.mesh.AsSlice()}}
		conn.AddRule(&nftables.Rule{Table: table, Chain: c, Exprs: append(toMesh, action...)})
	}
	// The container's own NAT rules, at the standard priority, take precedence.
	chain("ingress_nat", nftables.ChainTypeNAT, nftables.ChainHookPrerouting, *nftables.ChainPriorityNATDest+10,
		&expr.Immediate{Register: 1, Data: t.primary.AsSlice()},
		&expr.NAT{Type: expr.NATTypeDestNAT, Family: uint32(table.Family), RegAddrMin: 1})
	markReply := []expr.Any{
		&expr.Ct{Register: 1, Key: expr.CtKeyDIRECTION},
		&expr.Cmp{Register: 1, Data: []byte{1}},
		&expr.Immediate{Register: 1, Data: binaryutil.NativeEndian.PutUint32(replyTable)},
		&expr.Meta{Key: expr.MetaKeyMARK, SourceRegister: true, Register: 1},
	}
	chain("local_replies", nftables.ChainTypeRoute, nftables.ChainHookOutput, *nftables.ChainPriorityMangle, markReply...)
	chain("forwarded_replies", nftables.ChainTypeFilter, nftables.ChainHookPrerouting, *nftables.ChainPriorityMangle, markReply...)
}
