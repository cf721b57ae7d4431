package overlay

import (
	"net/netip"
	"slices"
	"time"

	"shoal/core/assignment"
	"shoal/internal/net/nodeaddr"
	"shoal/overlay/link"
	"shoal/overlay/peerpath"
	"shoal/overlay/tunnel"
)

// sendsEncrypted reports whether all VXLAN packets go through the tunnel.
func (p *planner) sendsEncrypted() bool { return p.known.Config.Encryption >= assignment.EncryptSend }

// vxlanSource is the source of this node's VXLAN packets, except for encrypted networks.
func (p *planner) vxlanSource() netip.Addr {
	switch {
	case p.sendsEncrypted():
		return p.tunnelAddr(p.self)
	case p.local.IsValid():
		return p.local
	}
	return p.self.Addr
}

// vxlanDestination is where those packets go to reach a peer. It is zero for a peer of the other
// address family, whose entry the kernel would refuse.
func (p *planner) vxlanDestination(peer assignment.Peer) netip.Addr {
	switch {
	case p.sendsEncrypted():
		return p.tunnelAddr(peer)
	case peer.Addr.Is4() != p.self.Addr.Is4():
		return netip.Addr{}
	}
	return peer.Addr
}

// paths lists the peers to probe, and prepares the tunnel for all traffic if the cluster encrypts it.
func (p *planner) paths() {
	usesTunnel := reservesTunnel(p.known.Config)
	if usesTunnel {
		p.w.isTunnelOptional = p.w.tunnel == nil && !p.sendsEncrypted()
		p.tunnel()
		// A relayed packet may have the mark of a stale peer.
		p.rule(link.Rule{Priority: ruleNoReply, IIF: TunnelLink, Goto: ruleEnd})
		p.w.viaTunnel = map[string]netip.Addr{}
	}
	serving := map[string]int{}
	for _, e := range p.known.Endpoints {
		if e.Serving || e.Candidate {
			serving[e.NodeID]++
		}
	}
	for _, peer := range sorted(p.known.Peers) {
		if peer.NodeID == p.nodeID || peer.Index == 0 {
			continue
		}
		path := peerpath.Peer{NodeID: peer.NodeID, IsManager: peer.Manager, WaitsLonger: p.self.Index > peer.Index}
		path.Addr = peer.Addr
		path.Tasks = serving[peer.NodeID]
		// A manager gets the probes of all nodes anyway, and the NAT in front of a node forgets a flow that is idle.
		path.IsAlwaysWatched = p.self.Manager || peer.ViaTunnel || p.self.ViaTunnel
		path.FullSize = min(p.meshMTU(), DefaultMTU)
		if p.sendsEncrypted() {
			path.FullSize += vxlanOver4
		} else {
			_, path.Mesh = nodeaddr.MeshIPv4(peer.Mesh)
		}
		if usesTunnel && p.w.tunnel != nil && p.tunnelAddr(peer).IsValid() {
			p.addTunnelPath(&path, peer)
		}
		p.w.paths = append(p.w.paths, path)
	}
}

func (p *planner) addTunnelPath(path *peerpath.Peer, peer assignment.Peer) {
	path.Inside = p.tunnelAddr(peer)
	path.PublicKey = peer.TunnelKey
	path.Preshared = p.preshared(peer)
	// Managers never use a relay, so packets to a dead node cannot circle between them.
	path.MayUseRelay = !peer.Manager && !p.self.Manager
	path.StartsRelayed = peer.ViaTunnel && p.self.ViaTunnel
	for _, addr := range p.endpointsOf(peer) {
		path.Endpoints = append(path.Endpoints, netip.AddrPortFrom(addr, p.tunnelPort()))
	}
	if peer.ViaTunnel || peer.Addr.Is4() != p.self.Addr.Is4() {
		p.w.viaTunnel[peer.NodeID] = path.Inside
	}
}

// endpointsOf returns the addresses at which a peer's tunnel may be reached, those in a subnet of this host first.
func (p *planner) endpointsOf(peer assignment.Peer) []netip.Addr {
	all := slices.Concat([]netip.Addr{peer.Addr}, peer.OtherAddrs)
	if peer.ViaTunnel { // the managers could not connect to its Addr
		all = slices.Concat(peer.OtherAddrs, []netip.Addr{peer.Addr})
	}
	var near, far []netip.Addr
	for _, addr := range all {
		isOwn := slices.ContainsFunc(p.subnets, func(s netip.Prefix) bool { return s.Addr() == addr })
		hasFamily := slices.ContainsFunc(p.subnets, func(s netip.Prefix) bool { return s.Addr().Is4() == addr.Is4() })
		switch {
		case isOwn, !hasFamily && addr.Is4() != p.self.Addr.Is4():
		case slices.ContainsFunc(p.subnets, func(s netip.Prefix) bool { return s.Contains(addr) }):
			near = append(near, addr)
		default:
			far = append(far, addr)
		}
	}
	return append(near, far...)
}

// steer lets the tunnel follow what the probes have found.
func (p *parts) steer() error {
	if p.steered == nil || p.paths.IsSettled(time.Now()) {
		return nil
	}
	sessions, err := p.tunnel.Sessions()
	if err != nil || !p.paths.Advance(sessions, time.Now()) {
		return err
	}
	return p.tunnel.Apply(p.steeredTunnel())
}

func (p *parts) steeredTunnel() *tunnel.Want {
	want := *p.steered
	want.Peers, p.relayed = p.paths.TunnelPeers()
	return &want
}

// steer runs in every tick of the probes. It skips a tick rather than hold them up during a long change.
func (p *Plane) steer() {
	if !p.working.TryLock() {
		return
	}
	defer p.working.Unlock()
	if err := p.parts.steer(); err != nil {
		p.log.Debug("failed to change the route of a tunnel", "error", err) // the next audit repairs and reports it
	}
	p.metrics.relayed.Set(float64(p.parts.relayed))
}

func (p *Plane) currentPaths() *peerpath.Tracker {
	p.parts.paths.Receive()
	return &p.parts.paths
}

// PathReport returns the peers from which this node receives nothing.
func (p *Plane) PathReport() assignment.PathReport { return p.currentPaths().Report(time.Now()) }

// RetestPaths makes a full-size probe due on every path.
func (p *Plane) RetestPaths() { p.parts.paths.RetestFullSize() }

// ProbeManagers sends a probe to each manager, and returns what earlier probes have shown of the best data path to one.
func (p *Plane) ProbeManagers() (receives, sends bool) {
	p.parts.paths.PingManagers()
	return p.parts.paths.Best(func(peer peerpath.Peer) bool { return peer.IsManager }, time.Now())
}

// BrokenPaths returns the IDs of the nodes to which container traffic has stopped passing.
func (p *Plane) BrokenPaths() []string { return p.currentPaths().Broken(time.Now()) }

// ReachesAny reports whether container traffic passes in both directions between this node and one of these.
func (p *Plane) ReachesAny(nodeIDs map[string]bool) bool {
	_, sends := p.currentPaths().Best(func(peer peerpath.Peer) bool { return nodeIDs[peer.NodeID] }, time.Now())
	return sends
}

// TunnelAddr returns the address inside the tunnel of a node that this one cannot connect to otherwise.
func (p *Plane) TunnelAddr(nodeID string) (addr netip.Addr, ok bool) {
	if addrs := p.parts.viaTunnel.Load(); addrs != nil {
		addr, ok = (*addrs)[nodeID]
	}
	return addr, ok
}
