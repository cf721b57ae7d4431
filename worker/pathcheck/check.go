package pathcheck

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"shoal/core/assignment"
	"shoal/overlay/check"
)

const (
	// checkTimeout allows for one repeated WireGuard handshake, which takes 5 s.
	checkTimeout   = 8 * time.Second
	attemptTimeout = 2 * time.Second // for two round trips
	retryDelay     = 100 * time.Millisecond
)

// Check connects from this node's probe container to those of targets.
func (c *Checker) Check(ctx context.Context, targets []check.Peer) (check.Paths, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.users == 0 {
		return check.Paths{}, errors.New("the probe container is not running")
	}
	k := c.cfg.Network.Known()
	ports, err := c.publish(ctx, k, targets)
	if err != nil {
		return check.Paths{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	self, paths := k.Peers[c.cfg.NodeID], check.Paths{To: make([]check.ContainerPath, len(targets))}
	var group sync.WaitGroup
	group.Go(func() { paths.DNS = retry(ctx, func(ctx context.Context) bool { return c.resolves(ctx, self) }) })
	for i, target := range targets {
		peer, path := k.Peers[target.NodeID], &paths.To[i]
		try := func(result *bool, addr netip.Addr, port uint16) {
			group.Go(func() {
				*result = retry(ctx, func(ctx context.Context) bool { return c.reaches(ctx, netip.AddrPortFrom(addr, port), target.NodeID) })
			})
		}
		path.NodeID, path.Encrypted = target.NodeID, true
		try(&path.Overlay, containerAddr(plainNetwork, peer), probePort)
		try(&path.VIP, virtualIP(peer), probePort)
		try(&path.Mesh, address(plainNetwork, 1), ports[i])
		if len(c.fabric.Networks) > encryptedNetwork {
			try(&path.Encrypted, containerAddr(encryptedNetwork, peer), probePort)
		}
	}
	group.Wait()
	return paths, nil
}

// publish gives each target a VIP and a published port on this node.
func (c *Checker) publish(ctx context.Context, k *assignment.Known, targets []check.Peer) ([]uint16, error) {
	ports, err := freePorts(k, len(targets))
	if err != nil {
		return nil, err
	}
	f := c.fabric
	f.Endpoints = slices.Clone(f.Endpoints)
	for i, target := range targets {
		peer := k.Peers[target.NodeID]
		e := probeEndpoint(f.Networks, peer)
		e.Mesh = []netip.Addr{target.Probe}
		f.Endpoints, f.Services = append(f.Endpoints, e), append(f.Services, probeService(peer, ports[i]))
	}
	return ports, c.cfg.Network.SetExtra(ctx, f)
}

// freePorts returns TCP ports that neither the host nor a service uses.
func freePorts(k *assignment.Known, n int) (ports []uint16, err error) {
	used := map[uint16]bool{}
	for _, s := range k.Services {
		for _, p := range s.Ports {
			used[p.Published] = true
		}
	}
	for port := uint16(65535); len(ports) < n; port-- {
		if port == 0 {
			return nil, errors.New("no TCP port is free")
		}
		if used[port] {
			continue
		}
		if l, err := net.ListenTCP("tcp", &net.TCPAddr{Port: int(port)}); err == nil && l.Close() == nil {
			ports = append(ports, port)
		}
	}
	return ports, nil
}

func retry(ctx context.Context, attempt func(context.Context) bool) bool {
	for {
		limited, cancel := context.WithTimeout(ctx, attemptTimeout)
		ok := attempt(limited)
		cancel()
		if ok {
			return true
		}
		select {
		case <-time.After(retryDelay):
		case <-ctx.Done():
			return false
		}
	}
}

func (c *Checker) reaches(ctx context.Context, to netip.AddrPort, nodeID string) bool {
	conn, err := c.sandbox.Dial(ctx, "tcp", to)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	answer, err := io.ReadAll(io.LimitReader(conn, int64(len(nodeID))))
	return err == nil && string(answer) == nodeID
}

// resolves looks up a service name at the engine's resolver, as a task does.
func (c *Checker) resolves(ctx context.Context, self assignment.Peer) bool {
	box := c.sandbox // a lookup that times out continues in the background
	resolver := net.Resolver{PreferGo: true, Dial: func(_ context.Context, network, _ string) (net.Conn, error) {
		return box.Dial(ctx, network, netip.MustParseAddrPort("127.0.0.11:53"))
	}}
	addrs, err := resolver.LookupNetIP(ctx, "ip4", idOf(self)+".")
	return err == nil && len(addrs) == 1 && addrs[0].Unmap() == virtualIP(self)
}
