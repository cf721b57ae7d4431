package peerpath

import (
	"net/netip"
	"slices"
	"time"

	"shoal/overlay/tunnel"
)

const (
	// attemptTime is how long a handshake may take before the next endpoint is tried.
	attemptTime = 3 * time.Second
	// slowAttemptTime replaces it once every endpoint has failed quickCycles times.
	slowAttemptTime = 30 * time.Second
	quickCycles     = 2
)

// route is how the tunnel reaches one peer.
type route struct {
	preferred netip.AddrPort // the peer's first endpoint
	endpoint  netip.AddrPort
	next      int // index of the endpoint to try next

	attempt     int // see tunnel.Peer.Attempt
	attemptAt   time.Time
	failures    int       // attempts since the last handshake
	handshakeAt time.Time // zero: the current attempt has had none

	needsRelay bool
	relay      string // node ID; empty: the route is direct
	relayAt    time.Time
}

// updated returns the route to p. r may be nil.
func (r *route) updated(p Peer, now time.Time) *route {
	var preferred netip.AddrPort
	if len(p.Endpoints) > 0 {
		preferred = p.Endpoints[0]
	}
	if r == nil {
		r = &route{needsRelay: p.StartsRelayed, attemptAt: now}
	}
	if r.preferred != preferred {
		r.preferred = preferred
		r.endpoint = preferred
		r.next = 1
		r.failures = 0
	}
	return r
}

// IsSettled reports whether Advance would change nothing, so that the device need not be read.
func (t *Tracker) IsSettled(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !slices.ContainsFunc(t.peers, func(p Peer) bool {
		r := t.routes[p.NodeID]
		return r != nil && (r.handshakeAt.IsZero() || !t.isHeard(p.Inside, now))
	})
}

// Advance moves silent peers to their next endpoint or to a relay, and back once they complete a handshake.
// sessions are keyed by public key. It reports whether TunnelPeers has changed.
func (t *Tracker) Advance(sessions map[string]tunnel.Session, now time.Time) (changed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.tunnelled() {
		r := t.routes[p.NodeID]
		session := sessions[string(p.PublicKey)]
		hasNewHandshake := !session.HandshakeAt.IsZero() && !session.HandshakeAt.Equal(r.handshakeAt)
		switch {
		case hasNewHandshake:
			r.handshakeAt = session.HandshakeAt
			r.failures = 0
			r.needsRelay = false
			if e := t.evidence[p.Inside]; session.HandshakeAt.After(e.heardAt) {
				e.heardAt = session.HandshakeAt
			}
		case r.handshakeAt.IsZero():
			changed = r.awaitHandshake(p, now) || changed
		case t.isSilent(p.Inside, now):
			// The peer may only have lost its session, so the endpoint that worked comes first.
			r.retry(session.Endpoint, now)
			r.next = 0
			changed = true
		}
	}
	return t.chooseRelays(now) || changed
}

// awaitHandshake gives up an attempt that has taken too long, and reports whether it has started another.
func (r *route) awaitHandshake(p Peer, now time.Time) bool {
	limit := attemptTime
	if r.failures >= quickCycles*len(p.Endpoints) {
		limit = slowAttemptTime
	}
	if p.WaitsLonger {
		limit += 2 * Tick
	}
	waited := now.Sub(r.attemptAt)
	r.needsRelay = r.needsRelay || waited >= attemptTime
	if waited < limit || len(p.Endpoints) == 0 {
		return false
	}
	r.failures++
	r.retry(p.Endpoints[r.next%len(p.Endpoints)], now)
	r.next++
	return true
}

func (r *route) retry(endpoint netip.AddrPort, now time.Time) {
	r.endpoint = endpoint
	r.attempt++
	r.attemptAt = now
	r.handshakeAt = time.Time{}
}

// chooseRelays keeps a relay while it delivers, because a change breaks the connections between the two hosts.
// Each end chooses alone: a relay masquerades, so the other end needs no matching choice.
func (t *Tracker) chooseRelays(now time.Time) (changed bool) {
	var relays []string
	for _, p := range t.tunnelled() {
		if p.IsManager && !t.isSilent(p.Inside, now) {
			relays = append(relays, p.NodeID)
		}
	}
	for i, p := range t.tunnelled() {
		r := t.routes[p.NodeID]
		current := slices.Index(relays, r.relay)
		delivers := t.isHeard(p.Inside, now) || now.Sub(r.relayAt) < t.silenceLimit()
		chosen := r.relay
		switch {
		case !r.needsRelay || !p.MayUseRelay || len(relays) == 0:
			chosen = ""
		case current < 0:
			chosen = relays[i%len(relays)]
		case !delivers:
			chosen = relays[(current+1)%len(relays)]
		}
		if chosen != r.relay {
			r.relay = chosen
			r.relayAt = now
			changed = true
		}
	}
	return changed
}
