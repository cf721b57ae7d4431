package manager

import (
	"cmp"
	"fmt"
	"strings"

	"shoal/manager/api"
	"shoal/overlay/check"
	"shoal/raftstore"
)

// quorum is what this manager knows of the others without asking them.
type quorum struct{ *local }

// leaderAddr is where the leader is, empty if it is not known or is here.
func (q quorum) leaderAddr() string {
	leader, addr, _ := q.store.Leader()
	if leader == q.nodeID {
		return ""
	}
	return addr
}

// members are the managers of the consensus and which of them answer.
func (q quorum) members() []raftstore.Peer {
	leader, _, _ := q.store.Leader()
	return reachability(q.store.Peers(), q.nodeID, leader, q.cfg.Dead)
}

// reachability says which managers answer, as self can tell: only a leader hears
// from all of them through Raft, the others go by gossip.
func reachability(peers []raftstore.Peer, self, leader string, dead func(nodeID string) bool) []raftstore.Peer {
	if leader == self {
		return peers
	}
	for i := range peers {
		p := &peers[i]
		p.Reachable = p.ID == self || dead == nil || !dead(p.ID)
	}
	return peers
}

func (q quorum) peers() []api.Peer {
	leader, _, _ := q.store.Leader()
	var peers []api.Peer
	for _, p := range q.members() {
		peers = append(peers, api.Peer{NodeID: p.ID, Addr: p.Addr, Leader: p.ID == leader, Reachable: p.Reachable, Standby: !p.Voter})
	}
	return peers
}

func (q quorum) count() (voters, reachable int) {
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

func (q quorum) leaderHealth() check.Finding {
	if leader, addr, _ := q.store.Leader(); leader != "" {
		return check.Finding{Check: "leader", Level: check.OK, Detail: fmt.Sprintf("%s at %s", q.nodeName(leader), addr)}
	}
	f := check.Finding{Check: "leader", Level: check.Bad, Detail: "no leader: containers keep running, but changes are rejected and failed tasks are not replaced"}
	f.Remedy = noLeaderRemedy(q.count())
	return f
}

func noLeaderRemedy(voters, reachable int) string {
	switch {
	case voters == 0:
		return "this manager has not received the cluster state: check that the cluster has a leader that can reach this host's management port (2377/tcp by default)"
	case reachable > voters/2:
		return "wait a few seconds for the leader election to finish, then run `shoal status` again"
	}
	return "start the unreachable managers. If they are permanently lost, run `shoal recover` on the manager with the highest last log index"
}

func (q quorum) quorumHealth() check.Finding {
	voters, healthy := q.count()
	f := check.Finding{Check: "managers", Level: check.OK, Detail: fmt.Sprintf("%d of %d reachable, quorum requires %d", healthy, voters, voters/2+1)}
	var silent []string
	for _, p := range q.members() {
		if p.Voter && !p.Reachable {
			silent = append(silent, fmt.Sprintf("%s at %s", q.nodeName(p.ID), p.Addr))
		}
	}
	if len(silent) > 0 {
		f.Level, f.Detail = check.Warn, f.Detail+"; unreachable: "+strings.Join(silent, ", ")
		f.Remedy = "restart the unreachable managers. If one is permanently lost, run `shoal node demote NODE` once the cluster has a leader"
	}
	for _, p := range q.members() {
		if p.Voter && p.Reachable && p.WriteFailed {
			healthy--
			f.Level, f.Detail = check.Warn, f.Detail+"; "+q.nodeName(p.ID)+" cannot store changes"
			f.Remedy = cmp.Or(f.Remedy, "run `shoal status` on that manager, and repair it before you restart another one")
		}
	}
	if healthy <= voters/2 {
		f.Level = check.Bad
	}
	return f
}
