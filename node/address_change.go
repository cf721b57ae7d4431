package node

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/internal/net/nodeaddr"
	"shoal/internal/net/pki"
	"shoal/node/address"
	"shoal/node/statedir"
)

// withAddresses checks a change of addresses, and returns the record after it.
func (n *Node) withAddresses(r statedir.Record, to api.NodeAddresses) (statedir.Record, error) {
	if to.DataPathAddr != "" {
		dataPath, err := address.ResolveDataPath(to.DataPathAddr)
		if err != nil {
			return r, err
		}
		r.DataPath = dataPath
	}
	if to.AdvertiseAddr == "" && to.ListenAddr == "" {
		return r, nil
	}
	asked := askedOf(&r)
	asked.Advertise = cmp.Or(to.AdvertiseAddr, asked.Advertise)
	asked.Listen = cmp.Or(nodeaddr.ExplicitListenAddr(to.ListenAddr), listenerAfterMove(&r, to.AdvertiseAddr), asked.Listen)
	next, err := n.addresses(asked.Listen, asked.Advertise, otherManagers(&r)...)
	if err != nil {
		return r, err
	}
	if err := n.checkAddresses(&next, r.Listen); err != nil {
		return r, err
	}
	r.Asked = &asked
	setAddresses(&r, next)
	return r, nil
}

// listenerAfterMove returns the listen address that follows a new advertised one, or "" if it stays.
// A listener that was limited to the old address is limited to the new one, or to none behind NAT.
func listenerAfterMove(r *statedir.Record, advertise string) string {
	listen, _ := netip.ParseAddrPort(r.Listen)
	old, _ := netip.ParseAddrPort(r.Advertise)
	next, err := address.Resolve("", advertise)
	if advertise == "" || err != nil || listen.Addr() != old.Addr() { // the caller reports the error
		return ""
	}
	host, _, err := net.SplitHostPort(advertise)
	if err != nil {
		host = advertise
	}
	if !address.IsLocal(next.Advertise) {
		host = ""
	}
	return net.JoinHostPort(host, fmt.Sprint(listen.Port()))
}

// checkAddresses refuses addresses at which the node would not come up. The running listener is at listening.
func (n *Node) checkAddresses(next *address.Set, listening string) error {
	if n.cfg.Network != nil { // the addresses of the host do not matter
		return nil
	}
	if !address.ListensOnAll(next.Listen) && !address.IsLocal(next.Listen) {
		return apierr.Invalid("listen address %s is not an address of this host: pass one of its own, or 0.0.0.0, to --listen-addr", next.Listen)
	}
	_, port, _ := net.SplitHostPort(next.Listen)
	if _, ownPort, _ := net.SplitHostPort(listening); port != ownPort {
		l, err := net.Listen("tcp", next.Listen)
		if err != nil {
			return apierr.Precondition("listen address %s: %v: choose another port with --listen-addr", next.Listen, err)
		}
		_ = l.Close() // nothing was accepted
	}
	return next.CheckNAT()
}

func setAddresses(r *statedir.Record, to address.Set) {
	r.Listen = to.Listen
	r.Advertise = to.Advertise
	r.BehindNAT = to.BehindNAT
	setManagers(r, r.Managers)
}

// setManagers keeps this node's own address, of which the cluster's list may still have the previous one.
func setManagers(r *statedir.Record, managers []pki.Manager) {
	r.Managers = slices.Clone(managers) // others read the last one
	for i := range r.Managers {
		if r.Managers[i].NodeID == r.NodeID {
			r.Managers[i].Addr = r.Advertise
		}
	}
}

func otherManagers(r *statedir.Record) (addrs []string) {
	for _, other := range r.Managers {
		if other.NodeID != r.NodeID {
			addrs = append(addrs, other.Addr)
		}
	}
	return addrs
}

func (n *Node) addressFlags() *statedir.Asked {
	return &statedir.Asked{Listen: n.cfg.ListenAddr, Advertise: n.cfg.AdvertiseAddr}
}

// prepareAddresses decides where a run listens. The check for a copy comes first, because it needs the old address.
func (m *member) prepareAddresses(ctx context.Context) error {
	m.addressing.Lock()
	defer m.addressing.Unlock()
	defer m.copyChecked.Store(true)
	select {
	case <-m.readdressed: // this run has the change
	default:
	}
	if err := m.checkCopy(ctx); err != nil {
		return err
	}
	if err := m.applyAddressFlags(); err != nil {
		return err
	}
	m.readdress()
	return nil
}

// applyAddressFlags lets the daemon's flags replace the addresses of an earlier command, if they have changed since.
// Without such addresses, readdress follows the flags.
func (m *member) applyAddressFlags() error {
	r := m.record.Load()
	flags := m.node.addressFlags()
	if r.Flags != nil && *r.Flags == *flags {
		return nil
	}
	before := cmp.Or(r.Flags, flags)
	asked := askedOf(r)
	var changed api.NodeAddresses
	if flags.Advertise != before.Advertise && asked.Advertise != "" {
		changed.AdvertiseAddr = flags.Advertise
	}
	if flags.Listen != before.Listen && asked.Listen != "" {
		changed.ListenAddr = flags.Listen
	}
	next, err := m.node.withAddresses(*r, changed)
	if err != nil {
		return fmt.Errorf("the daemon's address flags: %w", err)
	}
	next.Flags = flags
	m.record.Store(&next) // nothing else of the member runs; it is saved once there is a session
	return nil
}

// askedOf treats the addresses of a release that did not record the request as explicit.
func askedOf(r *statedir.Record) statedir.Asked {
	return *cmp.Or(r.Asked, &statedir.Asked{Listen: nodeaddr.ExplicitListenAddr(r.Listen), Advertise: r.Advertise})
}

// hasLostAddress reports whether the advertised address is neither the host's nor one that a router may translate.
func (m *member) hasLostAddress() bool {
	r := m.record.Load()
	advertised := address.Set{Advertise: r.Advertise}
	return m.cfg.Network == nil && !r.BehindNAT && advertised.CheckNAT() != nil
}

// addressHealth names the addresses of the node that its host no longer has.
func (m *member) addressHealth() []api.Finding {
	if m.cfg.Network != nil {
		return nil
	}
	r := m.record.Load()
	lost := func(level api.Level, flag, addr string) []api.Finding {
		suggestion := "ADDRESS"
		if own, err := address.Resolve("", "", otherManagers(r)...); err == nil {
			suggestion, _, _ = net.SplitHostPort(own.Advertise)
		}
		return []api.Finding{{
			Check: "address", Level: level, Detail: fmt.Sprintf("this host no longer has the address %s (%s)", addr, flag),
			Remedy: fmt.Sprintf("restore that address, or run `shoal node update %s %s self` here", flag, suggestion),
		}}
	}
	switch {
	case m.hasLostAddress():
		return lost(api.Bad, "--advertise-addr", r.Advertise)
	case !r.BehindNAT && !address.IsLocal(r.Advertise): // earlier releases have not recorded NAT
		return lost(api.Warn, "--advertise-addr", r.Advertise)
	case !address.ListensOnAll(r.Listen) && !address.IsLocal(r.Listen):
		return lost(api.Bad, "--listen-addr", r.Listen)
	case r.DataPath.Addr.IsValid() && !address.IsLocal(netip.AddrPortFrom(r.DataPath.Addr, 0).String()):
		return lost(api.Bad, "--data-path-addr", r.DataPath.Addr.String())
	}
	return nil
}

// certificateNames adds a new advertised address to the extra names, so that a manager renews its certificate for remote clients.
func (m *member) certificateNames() []string {
	host, _, _ := net.SplitHostPort(m.record.Load().Advertise)
	isCovered := m.credential.Load().Leaf().VerifyHostname(host) == nil
	if isCovered || m.role() != pki.RoleManager || len(m.cfg.TLSNames) >= pki.MaxNames {
		return m.cfg.TLSNames
	}
	return append(slices.Clone(m.cfg.TLSNames), host)
}
