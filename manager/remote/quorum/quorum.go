// Package quorum reports which managers this one reaches, and whether they have a leader.
package quorum

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"shoal/api"
	"shoal/core/noderpc"
	"shoal/manager/plan/query"
	"shoal/raftstore"
)

// Quorum is what a manager knows of the others.
type Quorum struct {
	NodeID string
	Store  *raftstore.Store
	// Dead reports whether gossip calls a node dead. Optional.
	Dead func(nodeID string) bool
	// Dial connects to another manager.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	lastProbe atomic.Pointer[probe]
}

// probe is a result of ProbeVoters.
type probe struct {
	at       time.Time
	responds map[string]bool
}

// probeLifetime is how long a probe replaces gossip while there is no leader.
const probeLifetime = 10 * time.Second

func (q *Quorum) nodeName(nodeID string) string { return query.NodeName(q.Store.View(), nodeID) }

// HasLeader reports whether this manager knows of a leader.
func (q *Quorum) HasLeader() bool {
	leaderID, _, _ := q.Store.Leader()
	return leaderID != ""
}

// ProbeVoters connects to each voter. Gossip does not know of one that failed before this daemon started.
func (q *Quorum) ProbeVoters(ctx context.Context) map[string]bool {
	voters := slices.DeleteFunc(q.Store.Peers(), func(p raftstore.Peer) bool { return !p.Voter })
	fanout := noderpc.Fanout[raftstore.Peer]{Nodes: voters, Timeout: 3 * time.Second}
	replies := noderpc.Each(ctx, fanout, func(ctx context.Context, p raftstore.Peer) (bool, error) {
		conn, err := q.Dial(ctx, p.Addr)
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
	if ctx.Err() == nil {
		q.lastProbe.Store(&probe{at: time.Now(), responds: responds})
	}
	return responds
}

// LeaderAddr is where the leader is, empty if it is not known or is here.
func (q *Quorum) LeaderAddr() string {
	leader, addr, _ := q.Store.Leader()
	if leader == q.NodeID {
		return ""
	}
	return addr
}

// members are the managers of the consensus and which of them answer.
func (q *Quorum) members() []raftstore.Peer {
	leader, _, _ := q.Store.Leader()
	dead := q.Dead
	if last := q.lastProbe.Load(); leader == "" && last != nil && time.Since(last.at) < probeLifetime {
		dead = func(nodeID string) bool {
			if responds, wasProbed := last.responds[nodeID]; wasProbed {
				return !responds
			}
			return q.Dead != nil && q.Dead(nodeID)
		}
	}
	return reachability(q.Store.Peers(), q.NodeID, leader, dead)
}

// reachability says which managers answer, as self can tell: only a leader hears
// from all of them through Raft, the others go by gossip.
func reachability(peers []raftstore.Peer, self, leader string, dead func(nodeID string) bool) []raftstore.Peer {
	if leader == self {
		return peers
	}
	for i := range peers {
		p := &peers[i]
		p.Reachable = p.ID == self || p.ID == leader || dead == nil || !dead(p.ID)
	}
	return peers
}

// Peers returns the managers as the API shows them.
func (q *Quorum) Peers() []query.Peer {
	leader, _, _ := q.Store.Leader()
	var peers []query.Peer
	for _, p := range q.members() {
		peers = append(peers, query.Peer{
			NodeID: p.ID, Addr: p.Addr, Leader: p.ID == leader, Reachable: p.Reachable, Standby: !p.Voter, WriteFailed: p.WriteFailed,
		})
	}
	return peers
}

// Count returns how many managers have a vote, and how many of them respond.
func (q *Quorum) Count() (voters, reachable int) {
	for _, p := range q.members() {
		if p.Voter {
			voters++
			if p.Reachable {
				reachable++
			}
		}
	}
	return voters, reachable
}

// Health returns the checks of the leader and of the managers.
func (q *Quorum) Health() []api.Finding { return []api.Finding{q.leaderHealth(), q.quorumHealth()} }

func (q *Quorum) leaderHealth() api.Finding {
	if leader, addr, _ := q.Store.Leader(); leader != "" {
		return api.Finding{Check: "leader", Level: api.OK, Detail: fmt.Sprintf("%s at %s", q.nodeName(leader), addr)}
	}
	f := api.Finding{Check: "leader", Level: api.Bad}
	f.Detail = "no leader: changes are rejected and tasks are not rescheduled; each node restarts its own where that is safe"
	f.Remedy = noLeaderRemedy(q.Count())
	return f
}

// SlowerElections is the remedy for managers that keep losing their leader.
const SlowerElections = `set "election-timeout: 2s" in /etc/shoal/daemon.yaml on every manager, and restart its daemon`

func noLeaderRemedy(voters, reachable int) string {
	switch {
	case voters == 0:
		return "this manager has not received the cluster state: check that the cluster has a leader that can reach this host's management port (2377/tcp by default)"
	case reachable > voters/2:
		return "wait a few seconds for the leader election to finish, then run `shoal status` again; " +
			"if the managers are far apart, " + SlowerElections
	}
	return "start the unreachable managers. If they are permanently lost, run `shoal recover` on the manager with the highest last log index"
}

func (q *Quorum) quorumHealth() api.Finding {
	voters, healthy := q.Count()
	f := api.Finding{Check: "managers", Level: api.OK, Detail: fmt.Sprintf("%d of %d reachable, quorum requires %d", healthy, voters, voters/2+1)}
	var silent []string
	for _, p := range q.members() {
		if p.Voter && !p.Reachable {
			silent = append(silent, fmt.Sprintf("%s at %s", q.nodeName(p.ID), p.Addr))
		}
	}
	if len(silent) > 0 {
		f.Level, f.Detail = api.Warn, f.Detail+"; unreachable: "+strings.Join(silent, ", ")
		f.Remedy = "restart the unreachable managers. If one is permanently lost, run `shoal node demote NODE` once the cluster has a leader"
	}
	for _, p := range q.members() {
		if p.Voter && p.Reachable && p.WriteFailed {
			healthy--
			f.Level, f.Detail = api.Warn, f.Detail+"; "+q.nodeName(p.ID)+" cannot store changes"
			f.Remedy = cmp.Or(f.Remedy, "run `shoal status` on that manager, and repair it before you restart another one")
		}
	}
	if voters == 2 && f.Level == api.OK {
		f.Level = api.Warn
		f.Detail += "; the loss of either manager stops all changes"
		f.Remedy = "add a third manager with `shoal node promote NODE`, or keep one with `shoal node demote NODE`"
	}
	if healthy <= voters/2 {
		f.Level = api.Bad
	}
	return f
}
