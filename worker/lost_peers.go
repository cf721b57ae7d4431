package worker

import (
	"context"
	"maps"
	"slices"
	"time"

	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/internal/tick"
)

const (
	lostPeersInterval = 500 * time.Millisecond
	// probeInterval is how often the network probes the paths.
	probeInterval = time.Second
	// gossipJoinTime is how long a new daemon waits for gossip to find its peers.
	gossipJoinTime = 5 * time.Second
	// lostPeersLinger is how long lost peers are still avoided in a new session. A new leader needs time to mark them down.
	lostPeersLinger = 30 * time.Second
)

// lostPeers decides which peers to avoid: those with a broken data path, and, while no manager can say
// which are down, those that gossip has lost.
type lostPeers struct {
	self      string
	alive     func(nodeID string) bool
	lost      map[string]bool // replaced, never modified
	byGossip  map[string]bool // part of lost
	offlineAt time.Time       // when the node was last seen without a session
	// offlinePeers are the peers at that time. One that has another address since then has had a session.
	offlinePeers map[string]assignment.Peer
}

// update reports whether the set has changed.
func (l *lostPeers) update(peers map[string]assignment.Peer, brokenPaths []string, hasSession bool, now time.Time) (changed bool) {
	if !hasSession {
		l.offlineAt = now
		l.offlinePeers = peers
	}
	lost := map[string]bool{}
	if now.Sub(l.offlineAt) < lostPeersLinger {
		for id, peer := range peers {
			lingers := l.byGossip[id] && peer.Addr == l.offlinePeers[id].Addr
			isCandidate := id != l.self && (!hasSession || lingers)
			if isCandidate && !l.alive(id) {
				lost[id] = true
			}
		}
	}
	l.byGossip = maps.Clone(lost)
	for _, id := range brokenPaths {
		lost[id] = true
	}
	changed = !maps.Equal(lost, l.lost)
	l.lost = lost
	return changed
}

// interval returns the time until the next update. While gossip does not count, only the probes bring news.
func (l *lostPeers) interval(now time.Time) time.Duration {
	if now.Sub(l.offlineAt) < lostPeersLinger {
		return lostPeersInterval
	}
	return probeInterval
}

// avoidLostPeers keeps the network's set of lost peers current until ctx ends.
func (w *Worker) avoidLostPeers(ctx context.Context) error {
	peers := lostPeers{self: w.cfg.NodeID, alive: w.cfg.PeerAlive}
	for err := backoff.Pause(ctx, gossipJoinTime); err == nil; err = tick.Wait(ctx, peers.interval(time.Now())) {
		known := w.network.Known()
		if known != nil && peers.update(known.Peers, w.brokenPaths(), w.hasSession.Load(), time.Now()) {
			w.log.Info("traffic avoids unreachable peers", "peers", slices.Sorted(maps.Keys(peers.lost)))
			w.network.SetLostPeers(peers.lost)
		}
	}
	return ctx.Err()
}

// LostPeers returns the peers that traffic avoids.
func (w *Worker) LostPeers() []assignment.Peer { return w.network.LostPeers() }

// onSession notes whether the node's state is current. A manager without a leader ends its sessions.
func (w *Worker) onSession(open bool) {
	w.hasSession.Store(open)
	if open {
		w.isOutdated.Store(false)
	}
	w.executor.SetManaged(open || w.isOutdated.Load())
	if told := w.cfg.Session.OnSession; told != nil {
		told(open)
	}
}
