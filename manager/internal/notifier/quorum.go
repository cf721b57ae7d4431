package notifier

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/api/notify"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// quorumGrace is far longer than an election or a brief partition.
const quorumGrace = 45 * time.Second

// Quorum is what a manager knows about the others.
type Quorum struct {
	NodeID    string
	HasLeader func() bool
	// Voters returns the IDs of the voting managers, and whether each responds now.
	Voters func(context.Context) map[string]bool
}

// WatchQuorum reports that this manager has no leader, and when it has one again. Every manager runs it.
// Nothing can be stored without a leader, so the deliveries stay in memory, and the managers that
// reach each other leave the message to the voter with the lowest ID.
func (n *Notifier) WatchQuorum(ctx context.Context, q Quorum) error {
	var (
		lostAt     time.Time
		lost       []condition
		mu         sync.Mutex
		deliveries = map[string]state.Destination{}
	)
	return n.poll(ctx, func(v *state.View) []condition {
		switch {
		case q.HasLeader():
			lostAt, lost = time.Time{}, nil
		case lostAt.IsZero():
			lostAt = time.Now()
		case lost == nil && time.Since(lostAt) >= quorumGrace:
			lost = quorumConditions(v, q.NodeID, q.Voters(ctx))
		}
		maps.DeleteFunc(deliveries, func(name string, d state.Destination) bool {
			return !query.Deref(v.Destination(name)).CreatedAt.Equal(d.CreatedAt)
		})
		return lost
	}, func(seen *tracker, d state.Destination) error {
		mu.Lock()
		d.Delivery, d.Spec.Delay = deliveries[d.Key()].Delivery, 0 // there is nothing to group it with
		mu.Unlock()
		return n.serve(ctx, seen, d, func(next state.Destination) error {
			mu.Lock()
			defer mu.Unlock()
			deliveries[next.Key()] = next
			return nil
		})
	})
}

// quorumConditions returns nothing if another manager is to send the message.
func quorumConditions(v *state.View, self string, voters map[string]bool) []condition {
	_, votes := voters[self]
	var missing []string
	for nodeID, responds := range voters {
		switch {
		case nodeID == self:
		case !responds:
			missing = append(missing, query.NodeName(v, nodeID))
		case nodeID < self || !votes:
			return nil
		}
	}
	slices.Sort(missing)
	name := query.NodeName(v, self)
	cause := fmt.Sprintf("it has had no leader for %s and reaches %d of %d managers", quorumGrace, len(voters)-len(missing), len(voters))
	if len(missing) > 0 {
		cause += " (not " + strings.Join(missing, ", ") + ")"
	}
	return []condition{{
		kind: notify.QuorumLost, name: name, summary: "manager " + name + " has lost quorum",
		cause: cause + "; without a leader, changes are rejected and failed tasks are not replaced",
		fix:   `start or reconnect the other managers; "shoal status" on ` + name + " shows the next step",
	}}
}
