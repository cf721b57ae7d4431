package manager

import (
	"context"
	"net/http"

	"shoal/core/noderpc"
)

const pathIndex = "/rpc/index"

// leaderIndex is the response of pathIndex.
type leaderIndex struct {
	Index uint64 `json:"index"`
}

// serveIndex returns the index of a view that has all confirmed changes. Only the leader can.
func (c *leaderClient) serveIndex(_ http.ResponseWriter, r *http.Request) (leaderIndex, error) {
	v, err := c.store.Linearizable(r.Context())
	if err != nil {
		return leaderIndex{}, err
	}
	return leaderIndex{Index: v.Index()}, nil
}

// AwaitState waits briefly for the changes that a restarted follower lacks: it has only its last snapshot
// until the leader tells it what is committed. It returns at once without a leader, and after its first success.
func (m *Manager) AwaitState(ctx context.Context) {
	if !m.toLeader.hasCaughtUp.Load() && m.toLeader.catchUp(ctx) {
		m.toLeader.hasCaughtUp.Store(true)
	}
}

// catchUp waits until this manager's view has all confirmed changes, and reports whether it has.
func (c *leaderClient) catchUp(ctx context.Context) bool {
	const maxResponseBytes = 1 << 10
	ctx, cancel := context.WithTimeout(ctx, noderpc.CallTime)
	defer cancel()
	leader, addr, _ := c.store.Leader()
	if leader == "" || leader == c.nodeID {
		_, err := c.store.Linearizable(ctx)
		return err == nil
	}
	wanted, err := noderpc.Call[leaderIndex](ctx, c.client.Do, noderpc.Get(addr, pathIndex), maxResponseBytes)
	if err != nil {
		return false
	}
	for {
		changed := c.store.Changed()
		if c.store.View().Index() >= wanted.Index {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
