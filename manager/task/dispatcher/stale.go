package dispatcher

import (
	"cmp"
	"context"
	"slices"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// An unreachable node keeps forwarding to the addresses that it last heard of, while the
// cluster reuses them. Node.StaleAfter and Task.RunningSince let the receiving node tell
// which of its tasks such a node cannot mean.

// confirmedFunc returns the last index whose network state a node has applied.
type confirmedFunc func(nodeID string) uint64

// confirmed is a confirmedFunc. A node that has not reported in this term knows at most
// the state in which the term began.
func (t *term) confirmed(nodeID string) uint64 {
	return cmp.Or(t.ledger.appliedBy(nodeID), t.firstIndex)
}

// appliedBy returns the index that a node has reported as applied in this term, or 0.
func (l *ledger) appliedBy(nodeID string) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.words[nodeID].applied
}

// clearStale lifts the restriction of the nodes in b that have returned and applied newer state.
func (t *term) clearStale(ctx context.Context, b Batch) error {
	plan := func(v *state.View) []state.Change {
		d := nodeDrafts(v)
		check := func(id string) {
			if n := v.Node(id); up(n) && n.StaleAfter != 0 && t.ledger.appliedBy(id) > n.StaleAfter {
				d.edit(id, func(n *state.Node) { n.StaleAfter = 0 })
			}
		}
		for _, a := range b.Applied {
			check(a.NodeID)
		}
		for _, a := range b.Alive {
			check(a.NodeID)
		}
		return d.changes()
	}
	if len(plan(t.d.cfg.Store.View())) == 0 {
		return nil
	}
	return t.update(ctx, plan)
}

// markStale records what an unreachable node knows, unless that is recorded already.
func markStale(n *state.Node, confirmed confirmedFunc) {
	if n.StaleAfter == 0 {
		n.StaleAfter = confirmed(n.ID)
	}
}

// noteRunning sets RunningSince if status starts t or changes its mesh addresses.
func noteRunning(v *state.View, t *state.Task, status taskstate.Status) {
	changed := t.Status.State != taskstate.Running || !slices.Equal(t.Status.Addrs, status.Addrs)
	if status.State == taskstate.Running && changed && len(t.Networks) > 0 {
		t.RunningSince = v.Index() + 1
	}
}
