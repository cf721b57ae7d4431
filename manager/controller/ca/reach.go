package ca

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/dialback"
	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

const (
	// maxCandidates bounds the addresses of a joining node that are tested.
	maxCandidates = 10
	maxNonceBytes = 64
)

// callBack is dialback.Call.
type callBack func(ctx context.Context, addr netip.AddrPort, nonce string, udpPort uint16) error

// locate sets the address at which other nodes reach a joining node, or has them use the tunnel.
// It refuses a node that could not work either way. from is the source of the request.
func (a *application) locate(ctx context.Context, v *state.View, r pki.JoinRequest, from netip.Addr, call callBack) error {
	cluster := v.Cluster()
	if len(r.Nonce) > maxNonceBytes {
		return apierr.Invalid("nonce: must have at most %d bytes", maxNonceBytes)
	}
	advertised := netip.MustParseAddrPort(a.addr) // readApplication has checked it
	family := dataPathFamily(v)
	candidates := a.candidates(r, from, family)
	if len(candidates) == 0 {
		obstacle := apierr.Precondition("the cluster uses %s, but node %s would use %s: pass an %[1]s address to --advertise-addr",
			familyName(family), a.hostname, cmp.Or(a.dataPathAddr, advertised.Addr()))
		return a.useTunnel(cluster, r, obstacle)
	}
	if r.Nonce == "" { // the node does not listen yet
		return nil
	}
	var udpPort uint16
	// A worker can open the tunnel from its side, but a manager must accept it from those behind NAT.
	needsUDPPort := cluster.Transport.Step < assignment.EncryptSend || a.role == pki.RoleManager
	if needsUDPPort && !a.dataPathAddr.IsValid() {
		udpPort = uint16(cluster.DataPort()) //nolint:gosec // a port
	}
	chosen, err := firstReachable(ctx, candidates, func(ctx context.Context, addr netip.Addr) error {
		return call(ctx, netip.AddrPortFrom(addr, advertised.Port()), r.Nonce, udpPort)
	})
	switch {
	case errors.Is(err, dialback.ErrUDP):
		return apierr.Precondition("the manager reaches node %s at %s, but not on port %d/udp, which carries container traffic: "+
			"allow that port between the nodes, in firewalls and security groups", a.hostname, chosen, udpPort)
	case err != nil:
		obstacle := apierr.Precondition("the manager cannot connect to node %s on port %d/tcp (%v): allow that port in firewalls "+
			"and security groups, or pass an address that reaches the node to --advertise-addr", a.hostname, advertised.Port(), err)
		return a.useTunnel(cluster, r, obstacle)
	}
	_, gossipPort, _ := net.SplitHostPort(a.gossipAddr)
	a.addr = netip.AddrPortFrom(chosen, advertised.Port()).String()
	a.gossipAddr = net.JoinHostPort(chosen.String(), gossipPort)
	return nil
}

// candidates returns the addresses that the node could advertise, best first. Behind 1:1 NAT the source of its
// request is its public address, which all nodes can reach, while the manager may also share its private network.
func (a *application) candidates(r pki.JoinRequest, from, family netip.Addr) (list []netip.Addr) {
	all := []netip.Addr{netip.MustParseAddrPort(a.addr).Addr()}
	if r.Nonce != "" && r.AddrIsDefault {
		all = slices.Concat([]netip.Addr{from.Unmap()}, all, r.LocalAddrs)
		all = slices.DeleteFunc(all, func(addr netip.Addr) bool { return !addr.IsGlobalUnicast() })
	}
	for _, addr := range all {
		hasFamily := !family.IsValid() || cmp.Or(a.dataPathAddr, addr).Unmap().Is4() == family.Is4()
		if hasFamily && !slices.Contains(list, addr) && len(list) < maxCandidates {
			list = append(list, addr)
		}
	}
	return list
}

// useTunnel admits a worker that others can reach only through the tunnel. Otherwise it returns obstacle.
func (a *application) useTunnel(cluster *state.Cluster, r pki.JoinRequest, obstacle error) error {
	switch {
	case a.role == pki.RoleManager || r.Nonce == "":
		return obstacle
	case !cluster.Transport.Encrypts():
		return apierr.Precondition(`%v; to join without that, first run "shoal update --encrypt all" on a manager`, obstacle)
	case !r.ListensOnAll:
		return apierr.Precondition("%v; to join without that, remove the IP address from --listen-addr", obstacle)
	}
	a.viaTunnel = true
	return nil
}

func tunnelWarnings(n *state.Node) []string {
	if !n.ViaTunnel {
		return nil
	}
	return []string{"other nodes cannot connect to " + n.Addr + ", so they reach this node through the tunnel, and it cannot become a manager"}
}

// firstReachable tests all addresses at once. Without success it returns the address that came closest.
func firstReachable(ctx context.Context, addrs []netip.Addr, test func(context.Context, netip.Addr) error) (netip.Addr, error) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	results := make([]chan error, len(addrs))
	for i, addr := range addrs {
		results[i] = make(chan error, 1)
		running.Go(func() { results[i] <- test(ctx, addr) })
	}
	var closest netip.Addr
	var failure error
	for i, addr := range addrs {
		err := <-results[i]
		if err == nil {
			return addr, nil
		}
		isCloser := errors.Is(err, dialback.ErrUDP) && !errors.Is(failure, dialback.ErrUDP)
		if failure == nil || isCloser {
			closest = addr
			failure = err
		}
	}
	return closest, failure
}

// dataPathFamily returns an address of the family in which the managers exchange container traffic.
func dataPathFamily(v *state.View) netip.Addr {
	for n := range v.Nodes() {
		if addr := n.DataAddr(); n.Spec.Role == swarm.NodeRoleManager && addr.IsValid() {
			return addr
		}
	}
	return netip.Addr{}
}

func familyName(a netip.Addr) string {
	if a.Is4() {
		return "IPv4"
	}
	return "IPv6"
}
