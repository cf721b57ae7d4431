package peerpath

import (
	"net/netip"
	"time"
)

// A path that carries no traffic rests: it counts as working without probes, until it is used or its sample is due.
// A node's packets therefore grow with the peers that it uses, and not with the cluster.
const (
	// sampleInterval is the time between two samples of a node, which takes its idle paths in turn.
	sampleInterval = 3 * time.Second
	// usedTime is how long a path is watched after its last packet.
	usedTime = 30 * time.Second
	// unreliableTime is how long a path is watched after it was silent. It may pass a firewall that forgets idle flows.
	unreliableTime = time.Hour
)

// Used records the destinations of the containers' traffic.
func (t *Tracker) Used(isUsed func(netip.Addr) bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.peers {
		if !isUsed(p.Addr) && !isUsed(p.Inside) {
			continue
		}
		for _, addr := range []netip.Addr{p.Mesh, p.Inside} {
			if e := t.evidence[addr]; e != nil {
				e.watchUntil(now.Add(usedTime))
			}
		}
	}
}

// dependsOnUse reports whether Used can change what is probed.
func (t *Tracker) dependsOnUse() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	optional := 0
	for _, e := range t.evidence {
		if !e.isAlwaysWatched {
			optional++
		}
	}
	return optional > 1 // a single one is sampled as often as it would be watched
}

// restIdlePaths sets restedAt of the paths that need no probe in this tick.
func (t *Tracker) restIdlePaths(now time.Time) {
	var idle []*evidence
	for addr, e := range t.evidence {
		if !e.heardAt.IsZero() && t.isSilent(addr, now) {
			e.watchUntil(now.Add(unreliableTime))
		}
		if !e.isAlwaysWatched && now.After(e.watchedUntil) {
			idle = append(idle, e)
		}
	}
	if len(idle) <= 1 {
		return
	}
	for _, e := range idle {
		restTime := sampleInterval * time.Duration(len(idle))
		if e.waitsLonger {
			restTime += t.round()
		}
		isProven := e.unanswered == 0 && e.fullSize.hasPassed()
		if isProven && now.Sub(e.confirmedAt) < restTime {
			e.restedAt = now
		}
	}
}

func (e *evidence) watchUntil(until time.Time) {
	if until.After(e.watchedUntil) {
		e.watchedUntil = until
	}
}

// silenceSince returns the time that has passed since a packet, without the rest of the path.
func (e *evidence) silenceSince(packetAt, now time.Time) time.Duration {
	return min(now.Sub(packetAt), now.Sub(e.restedAt))
}
