package manager

import (
	"context"
	"slices"
	"time"

	"shoal/internal/noderpc"
	"shoal/manager/internal/notifier"
	"shoal/overlay/check"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

func (q quorum) watched() notifier.Quorum {
	return notifier.Quorum{NodeID: q.nodeID, Voters: q.probeVoters, HasLeader: func() bool {
		leaderID, _, _ := q.store.Leader()
		return leaderID != ""
	}}
}

// probeVoters connects to each voter. Gossip does not know of one that failed before this daemon started.
func (q quorum) probeVoters(ctx context.Context) map[string]bool {
	voters := slices.DeleteFunc(q.store.Peers(), func(p raftstore.Peer) bool { return !p.Voter })
	fanout := noderpc.Fanout[raftstore.Peer]{Nodes: voters, Timeout: 5 * time.Second}
	replies := noderpc.Each(ctx, fanout, func(ctx context.Context, p raftstore.Peer) (bool, error) {
		conn, err := q.cfg.Dial(ctx, p.Addr, RPCProtocol)
		if err != nil {
			return false, err
		}
		_ = conn.Close() // the handshake was the test
		return true, nil
	})
	responds := map[string]bool{}
	for i, reply := range replies {
		responds[voters[i].ID] = reply.Value
	}
	return responds
}

// notificationHealth warns of a destination that fails. It omits the details, which only admins may read.
func notificationHealth(v *state.View) []check.Finding {
	for d := range v.Destinations() {
		if d.Delivery.Error != "" {
			return warnFirst("notifications", []string{"a destination did not accept its last message"}, "run `shoal notify ls`")
		}
	}
	return nil
}
