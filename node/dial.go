package node

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"slices"

	"shoal/internal/net/pki"
	"shoal/node/address"
)

// DialContext implements pki.Dialer. The node reaches itself at its listener, because a router
// with 1:1 NAT may not send the advertised address back.
func (m *member) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if m.cfg.Network != nil {
		return m.cfg.Network.DialContext(ctx, network, addr)
	}
	if listening := m.listening.Load(); listening != nil && addr == m.record.Load().Advertise {
		addr = localListener(*listening)
	}
	return (&net.Dialer{}).DialContext(ctx, network, addr)
}

func (m *member) dialTLS(ctx context.Context, d *tls.Dialer, addr string) (net.Conn, error) {
	return pki.DialTLS(pki.WithDialer(ctx, m), d, addr)
}

func localListener(listen string) string {
	at, err := netip.ParseAddrPort(listen)
	if err != nil || !at.Addr().IsUnspecified() {
		return listen
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), at.Port()).String()
}

// tunnelRoute replaces the host of addr for a node that only the tunnel reaches from here.
func (m *member) tunnelRoute(nodeID, addr string) string {
	w := m.runningWorker.Load()
	_, port, err := net.SplitHostPort(addr)
	if w == nil || err != nil {
		return addr
	}
	if inside, ok := w.TunnelAddr(nodeID); ok {
		return net.JoinHostPort(inside.String(), port)
	}
	return addr
}

// localAddrs returns where else the tunnel of this node may be reached.
func (m *member) localAddrs() []netip.Addr {
	if m.cfg.Network != nil {
		return nil
	}
	return address.Local(m.record.Load().Listen)
}

// managerAddrs adds the addresses that were given to join to the managers. A DNS name may lead to a manager
// that has moved, which cannot tell a node behind NAT, or to one in an address family that this host has.
func (m *member) managerAddrs() []pki.Manager {
	list := m.managers()
	for _, addr := range m.record.Load().JoinAddrs {
		if !slices.ContainsFunc(list, func(known pki.Manager) bool { return known.Addr == addr }) {
			list = append(list, pki.Manager{Addr: addr})
		}
	}
	return list
}
