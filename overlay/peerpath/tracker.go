// Package peerpath probes the paths to other nodes, and chooses how the tunnel reaches each of them.
//
// Probes are ICMP echo requests, because the kernel answers them while a peer's daemon is stopped.
// Any ICMP packet from a peer counts, so a host that ignores pings is still heard through its own.
package peerpath

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"time"

	"shoal/core/assignment"
	"shoal/overlay/tunnel"
)

const (
	// Tick is the time between two calls of Probes and Advance.
	Tick = time.Second
	// A round is the time in which every address can be probed once, and at least minRoundTicks.
	minRoundTicks    = 2
	maxProbesPerTick = 50
	// silentRounds is how many rounds an address may miss.
	silentRounds = 3
	// minUnanswered keeps a node that was too busy to probe from blaming its peers for the silence.
	minUnanswered = 2
)

// Peer is another node.
type Peer struct {
	NodeID string
	// Mesh is probed through VXLAN, and Inside through the tunnel. Either may be zero.
	Mesh, Inside netip.Addr
	FullSize     int  // of the largest IP packet that containers cause on the path of their traffic
	IsManager    bool // it forwards for other peers

	// Addr is the destination of unencrypted traffic to it.
	Addr netip.Addr
	// Tasks is the number of its tasks that serve. When that changes, the path is about to be used.
	Tasks int
	// IsAlwaysWatched is for a path that must be probed while it carries no traffic. IsManager implies it.
	IsAlwaysWatched bool

	// WaitsLonger is set at one end of each pair. Two handshakes that cross both fail, and one probe serves both ends.
	WaitsLonger bool

	// The remaining fields are set with Inside.
	PublicKey, Preshared []byte
	Endpoints            []netip.AddrPort // in the order in which to try them
	MayUseRelay          bool
	StartsRelayed        bool // a direct path is unlikely
}

// dataAddr is the address that is probed on the path of the containers' traffic.
func (p Peer) dataAddr() netip.Addr { return cmp.Or(p.Mesh, p.Inside) }

// Tracker holds what is known of all paths. Only Probe, PingManagers and Receive do I/O. It is safe for concurrent use.
type Tracker struct {
	socket socket // open during Probe

	mu         sync.Mutex
	encryption assignment.Encryption
	peers      []Peer
	targets    []netip.Addr
	nextTarget int
	evidence   map[netip.Addr]*evidence
	routes     map[string]*route // by node ID
}

// evidence is what has arrived from one address.
type evidence struct {
	addedAt, heardAt time.Time
	confirmedAt      time.Time // when the peer last showed that it hears this node
	fullSize         fullSize

	// These schedule the probes.
	probedAt, askedAt time.Time // of the last probe by this node, and by the peer
	repliedAt         time.Time // of the last reply to a probe of this node
	relievedAt        time.Time // askedAt, if that probe has made one of this node unnecessary
	waitsLonger       bool
	unanswered        int // probes since confirmedAt

	// These let an idle path rest.
	isAlwaysWatched bool
	tasks           int
	peerAddr        netip.Addr
	watchedUntil    time.Time
	restedAt        time.Time // of the last tick in which it rested
}

// Set replaces the peers, and keeps what is known of those that stay.
func (t *Tracker) Set(peers []Peer, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	oldEvidence := t.evidence
	oldRoutes := t.routes
	t.peers = peers
	t.targets = t.targets[:0]
	t.evidence = make(map[netip.Addr]*evidence, len(peers))
	t.routes = map[string]*route{}
	for _, p := range peers {
		for _, addr := range []netip.Addr{p.Mesh, p.Inside} {
			if !addr.IsValid() {
				continue
			}
			t.targets = append(t.targets, addr)
			t.evidence[addr] = oldEvidence[addr].updated(p, now)
		}
		if e := t.evidence[p.dataAddr()]; e != nil && e.fullSize.bytes != p.FullSize {
			e.fullSize = fullSize{bytes: p.FullSize, misses: e.fullSize.misses} // until a probe of that size passes
		}
		if p.Inside.IsValid() {
			t.routes[p.NodeID] = oldRoutes[p.NodeID].updated(p, now)
		}
	}
	t.chooseRelays(now)
}

// updated returns the evidence for an address of p. e may be nil.
func (e *evidence) updated(p Peer, now time.Time) *evidence {
	if e == nil {
		e = &evidence{addedAt: now}
	}
	if e.tasks != p.Tasks || e.peerAddr != p.Addr {
		e.watchUntil(now.Add(sampleInterval))
	}
	e.tasks = p.Tasks
	e.peerAddr = p.Addr
	e.waitsLonger = p.WaitsLonger
	e.isAlwaysWatched = p.IsAlwaysWatched || p.IsManager
	return e
}

// SetEncryption records the step that is in effect.
func (t *Tracker) SetEncryption(step assignment.Encryption) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.encryption = step
}

// Heard records a packet from an address, and whether it shows that the peer hears this node.
func (t *Tracker) Heard(from netip.Addr, confirms bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.evidence[from]
	if e == nil {
		return
	}
	e.heardAt = now
	if confirms {
		e.confirmedAt = now
		e.unanswered = 0
	}
}

// Report lists the peers that are silent or have not been heard yet, and those that large packets do not reach.
func (t *Tracker) Report(now time.Time) assignment.PathReport {
	t.mu.Lock()
	defer t.mu.Unlock()
	report := assignment.PathReport{Encryption: t.encryption}
	for _, p := range t.peers {
		if p.Mesh.IsValid() && !t.isHeard(p.Mesh, now) {
			report.NoVXLAN = append(report.NoVXLAN, p.NodeID)
		}
		if p.Inside.IsValid() && !t.isHeard(p.Inside, now) {
			report.NoTunnel = append(report.NoTunnel, p.NodeID)
		}
		if t.isHeard(p.dataAddr(), now) && t.evidence[p.dataAddr()].fullSize.isDropped() {
			report.NoFullSize = append(report.NoFullSize, p.NodeID)
		}
	}
	return report
}

// Best reports whether packets arrive from a peer that matches, and whether one of them also receives those of this node.
func (t *Tracker) Best(matches func(Peer) bool, now time.Time) (receives, sends bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.peers {
		if !matches(p) || !t.isHeard(p.dataAddr(), now) {
			continue
		}
		if e := t.evidence[p.dataAddr()]; e.silenceSince(e.confirmedAt, now) < t.silenceLimit() {
			return true, true
		}
		receives = true
	}
	return receives, false
}

// Broken returns the peers whose data path does not work in both directions. It leaves out those that have
// never been heard, because a firewall may drop only the probes.
func (t *Tracker) Broken(now time.Time) (nodeIDs []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.peers {
		e := t.evidence[p.dataAddr()]
		if e == nil || e.heardAt.IsZero() || e.unanswered < minUnanswered {
			continue
		}
		if min(e.silenceSince(e.confirmedAt, now), now.Sub(e.addedAt)) >= t.silenceLimit() {
			nodeIDs = append(nodeIDs, p.NodeID)
		}
	}
	return nodeIDs
}

func (t *Tracker) managerAddrs() (addrs []netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.peers {
		if p.IsManager && p.dataAddr().IsValid() {
			addrs = append(addrs, p.dataAddr())
		}
	}
	return addrs
}

func (t *Tracker) hears(addr netip.Addr, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.isHeard(addr, now)
}

// TunnelPeers returns the configuration of the tunnel, and how many peers it reaches through a relay.
// A relayed peer stays configured without addresses, so that a direct handshake can succeed later.
func (t *Tracker) TunnelPeers() (peers []tunnel.Peer, relayed int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	allowed := map[string][]netip.Prefix{}
	for _, p := range t.tunnelled() {
		via := p.NodeID
		if relay := t.routes[p.NodeID].relay; relay != "" {
			via = relay
			relayed++
		}
		allowed[via] = append(allowed[via], netip.PrefixFrom(p.Inside, p.Inside.BitLen()))
	}
	for _, p := range t.tunnelled() {
		r := t.routes[p.NodeID]
		peers = append(peers, tunnel.Peer{
			PublicKey: p.PublicKey, Preshared: p.Preshared, Endpoint: r.endpoint, Attempt: r.attempt, Allowed: allowed[p.NodeID],
		})
	}
	return peers, relayed
}

func (t *Tracker) tunnelled() []Peer {
	return slices.DeleteFunc(slices.Clone(t.peers), func(p Peer) bool { return !p.Inside.IsValid() })
}

func (t *Tracker) round() time.Duration {
	ticks := max(minRoundTicks, (len(t.targets)+maxProbesPerTick-1)/maxProbesPerTick)
	return time.Duration(ticks) * Tick
}

func (t *Tracker) silenceLimit() time.Duration { return silentRounds * t.round() }

func (t *Tracker) isHeard(addr netip.Addr, now time.Time) bool {
	e := t.evidence[addr]
	return e != nil && !e.heardAt.IsZero() && e.silenceSince(e.heardAt, now) < t.silenceLimit()
}

// isSilent differs from !isHeard for an address that is new.
func (t *Tracker) isSilent(addr netip.Addr, now time.Time) bool {
	e := t.evidence[addr]
	wasProbed := e.unanswered >= minUnanswered && now.Sub(e.addedAt) >= t.silenceLimit()
	return wasProbed && !t.isHeard(addr, now)
}
