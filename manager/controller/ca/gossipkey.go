package ca

import (
	"context"
	"time"

	"shoal/raftstore/state"
)

const (
	// gossipKeyPeriod is how long gossip is encrypted with one key.
	gossipKeyPeriod = 7 * 24 * time.Hour
	// gossipStep is how long each step waits for the nodes to have heard of the one
	// before: those with a session hear at once, and one that is silent for 8 s has
	// none. A node that comes later gets all keys with its session.
	gossipStep = 30 * time.Second
)

// RotateGossipKeys replaces the key of gossip every week and when a node, which
// knows it, was removed, until ctx ends. Only the leader runs it. All nodes read
// with a key before any writes with it, and none writes with one that another
// has forgotten.
func (c *CA) RotateGossipKeys(ctx context.Context) error {
	return c.keep(ctx, rotation{"gossip", gossipKeyDue, planGossipKey})
}

func gossipKeyDue(v *state.View, now time.Time) (wait time.Duration, known bool) {
	cluster := v.Cluster()
	if cluster == nil {
		return 0, false
	}
	since, period := cluster.GossipKeyAt, gossipKeyPeriod
	if cluster.GossipStep != state.GossipSettled {
		since, period = cluster.GossipStepAt, gossipStep
	}
	age := now.Sub(since)
	if age < -period { // some clock was wrong
		return 0, true
	}
	return period - age, true
}

// planGossipKey takes the next step: add the new key, write with it, forget the
// old one.
func planGossipKey(v *state.View, now time.Time, fresh []byte) []state.Change {
	if wait, known := gossipKeyDue(v, now); !known || wait > 0 {
		return nil
	}
	next := *v.Cluster()
	next.GossipStepAt = now
	keys := next.GossipKeys
	switch next.GossipStep {
	case state.GossipSettled:
		next.GossipKeys = [][]byte{keys[0], fresh}
		next.GossipStep, next.GossipKeyAt = state.GossipAdded, now
	case state.GossipAdded:
		next.GossipKeys = [][]byte{keys[1], keys[0]}
		next.GossipStep = state.GossipUsed
	case state.GossipUsed:
		next.GossipKeys = [][]byte{keys[0]}
		next.GossipStep = state.GossipSettled
	}
	return []state.Change{state.Put(&next)}
}
