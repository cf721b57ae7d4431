package sandbox

import (
	"fmt"
	"net"
	"net/netip"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
)

// replyOnly configures the ingress interface of a container that must stay isolated.
func (s *Sandbox) replyOnly(link netlink.Link, addr netip.Addr, clients netip.Prefix) error {
	if err := s.dropOutgoing(); err != nil {
		return fmt.Errorf("nftables: %w", err)
	}
	subnet := &net.IPNet{IP: addr.AsSlice(), Mask: net.CIDRMask(clients.Bits(), addr.BitLen())}
	if err := s.nl.AddrAdd(link, &netlink.Addr{IPNet: subnet}); err != nil {
		return fmt.Errorf("add address %s: %w", addr, err)
	}
	return nil
}

// dropOutgoing drops the connections that the container opens through its ingress interface.
func (s *Sandbox) dropOutgoing() error {
	conn, err := nftables.New(nftables.WithNetNSFd(int(s.ns)))
	if err != nil {
		return err
	}
	table := conn.AddTable(&nftables.Table{Name: "shoal", Family: nftables.TableFamilyINet})
	conn.FlushTable(table)
	chain := conn.AddChain(&nftables.Chain{
		Name: "replies_only", Table: table, Type: nftables.ChainTypeFilter,
		Hooknum: nftables.ChainHookOutput, Priority: nftables.ChainPriorityFilter,
	})
	conn.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: []expr.Any{
		&expr.Meta{Register: 1, Key: expr.MetaKeyOIFNAME}, &expr.Cmp{Register: 1, Data: []byte(ingressName)},
		&expr.Ct{Register: 1, Key: expr.CtKeyDIRECTION}, &expr.Cmp{Register: 1, Data: []byte{0}},
		&expr.Verdict{Kind: expr.VerdictDrop},
	}})
	return conn.Flush()
}
