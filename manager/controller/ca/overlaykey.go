package ca

import (
	"context"
	"time"

	"shoal/core/assignment"
	"shoal/raftstore/state"
)

const (
	// overlayKeyPeriod is how long a key of the tunnels is the newest: as Swarm's.
	overlayKeyPeriod = 12 * time.Hour
	// keepOverlayKeys: the one before the newest is kept to see, on a node, how far
	// it is behind. No tunnel is made with it.
	keepOverlayKeys = 2
	// maxKeyDelay is how long a node that is down postpones the next key.
	maxKeyDelay = 7 * 24 * time.Hour
)

// RotateOverlayKeys keeps the key that tunnels come from young, until ctx ends.
// Only the leader runs it. Nodes take a new key at different times, which cuts
// nothing: an established session of WireGuard does not use it, and goes on for
// up to three minutes while new handshakes fail.
func (c *CA) RotateOverlayKeys(ctx context.Context) error {
	return c.keep(ctx, rotation{"tunnels", overlayKeyDue, planOverlayKey})
}

// overlayKeyDue is how long the newest key may go on; known is false where there
// is no cluster yet. A key from the future is due: some clock was wrong, and it
// would stay for as long.
func overlayKeyDue(v *state.View, now time.Time) (wait time.Duration, known bool) {
	cluster := v.Cluster()
	if cluster == nil {
		return 0, false
	}
	if len(cluster.OverlayKeys) > 0 && cluster.Transport.Step != assignment.EncryptNone && awaitsNode(v, now) {
		return time.Hour, true
	}
	age := now.Sub(cluster.OverlayKeyAt)
	if len(cluster.OverlayKeys) == 0 || cluster.OverlayKeyAt.IsZero() || age < -overlayKeyPeriod {
		return 0, true
	}
	return overlayKeyPeriod - age, true
}

// awaitsNode reports whether a node without a session may still be serving. A new key would cut off all its traffic.
func awaitsNode(v *state.View, now time.Time) bool {
	for n := range v.Nodes() {
		isGone := n.Left || !n.DownSince.IsZero() && now.Sub(n.DownSince) > maxKeyDelay
		if !n.Connected() && !isGone {
			return true
		}
	}
	return false
}

// planOverlayKey makes fresh the newest key if one is due.
func planOverlayKey(v *state.View, now time.Time, fresh []byte) []state.Change {
	if wait, known := overlayKeyDue(v, now); !known || wait > 0 {
		return nil
	}
	next := *v.Cluster()
	next.OverlayKeys = append([][]byte{fresh}, next.OverlayKeys...)
	next.OverlayKeys = next.OverlayKeys[:min(len(next.OverlayKeys), keepOverlayKeys)]
	next.OverlayKeyAt = now
	return []state.Change{state.Put(&next)}
}

// NodeRemoved returns what becomes of the cluster when a node is removed: the
// keys of tunnels and of gossip, which that node knows, are due. It is pure, for
// plans.
func NodeRemoved(cluster *state.Cluster) *state.Cluster {
	next := *cluster
	next.OverlayKeyAt, next.GossipKeyAt = time.Time{}, time.Time{}
	return &next
}
