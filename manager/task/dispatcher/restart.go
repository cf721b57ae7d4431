package dispatcher

import (
	"context"
	"time"

	"shoal/core/noderpc"
	"shoal/internal/tick"
	"shoal/raftstore/state"
)

const (
	// RestartGrace replaces DownAfter for a daemon that has announced its restart, while its host responds.
	RestartGrace = time.Minute

	messageRestarting = "the daemon is restarting"
)

// Restarting records that a node's daemon is about to restart. It fails unless this manager leads.
func (d *Dispatcher) Restarting(ctx context.Context, nodeID, boot string) error {
	if !d.leading() {
		return errNotLeading
	}
	return d.cfg.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return planRestarting(v, nodeID, boot), nil })
}

func planRestarting(v *state.View, nodeID, boot string) []state.Change {
	d := nodeDrafts(v)
	d.edit(nodeID, func(n *state.Node) {
		if n.Boot == boot && up(n) {
			n.Restarting = true
		}
	})
	return d.changes()
}

// probeHosts checks the hosts of restarting daemons until ctx ends. A daemon cannot know that its
// host will be powered off after it has stopped.
func (t *term) probeHosts(ctx context.Context) error {
	for tick.Wait(ctx, Heartbeat) == nil {
		all := noderpc.Fanout[*state.Node]{Timeout: 2 * Heartbeat}
		for n := range t.d.cfg.Store.View().Nodes() {
			if n.Restarting {
				all.Nodes = append(all.Nodes, n)
			}
		}
		noderpc.Each(ctx, all, func(ctx context.Context, n *state.Node) (struct{}, error) {
			if t.d.cfg.HostResponds(ctx, n) {
				t.ledger.hostResponded(n.ID, time.Now())
			}
			return struct{}{}, nil
		})
	}
	return ctx.Err()
}

func (l *ledger) hostResponded(nodeID string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.words[nodeID]
	w.hostAt = now
	l.words[nodeID] = w
}

// restartingLocked reports whether an announced restart explains why a node sends no heartbeats.
func (l *ledger) restartingLocked(n *state.Node, silence time.Duration, now time.Time) bool {
	return n.Restarting && silence < RestartGrace && now.Sub(l.words[n.ID].hostAt) < DownAfterDead
}
