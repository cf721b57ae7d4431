package replication

import (
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore"
	"shoal/raftstore/state"
)

// maxVoters is how many managers vote at most: a majority of them has each write
// on disk before it is confirmed. The others stand by.
const maxVoters = 7

// votersOf is how many of n managers vote. An even number survives no more losses
// than the odd one below it. Two both do, so that each has all that was confirmed.
func votersOf(n int) int {
	if n > 2 && n%2 == 0 {
		n--
	}
	return min(n, maxVoters)
}

// candidate is a manager that is to stay one, whether or not it votes.
type candidate struct {
	raftstore.Peer
	// gone says that it has been down for so long that another one may vote in its
	// place.
	gone bool
}

// candidates are the managers that are members of the consensus and stay so.
func candidates(v *state.View, peers []raftstore.Peer, now time.Time) (list []candidate) {
	after := v.Cluster().StandbyTime()
	for _, p := range peers {
		n := v.Node(p.ID)
		if n == nil || n.Spec.Role != swarm.NodeRoleManager || n.CurrentRole() != swarm.NodeRoleManager {
			continue
		}
		down := n.Status.State == swarm.NodeStateDown && !n.DownSince.IsZero() && now.Sub(n.DownSince) >= after
		list = append(list, candidate{p, down && !p.Reachable})
	}
	return list
}

// planVote returns the next change of who votes; ok is false if there is none.
//
// A vote is never taken from a manager that is gone before another one has it: the
// cluster survives as many further losses as before each step, and one more after
// the last. Without a manager that stands by, a lost one keeps its vote for ever.
func planVote(all []candidate, self string) (step memberStep, ok bool) {
	voters, gone, ready := 0, 0, 0
	var heir, spare *candidate
	for i := range all {
		s := &all[i]
		switch {
		case s.Voter:
			voters++
			if s.gone {
				gone++
			}
			if s.ID != self && (spare == nil || s.worth() <= spare.worth()) {
				spare = s
			}
		case s.CaughtUp():
			ready++
			if heir == nil || s.Behind < heir.Behind {
				heir = s
			}
		}
	}
	want := votersOf(voters + ready)
	switch {
	case heir != nil && (voters < want || voters == want && gone > 0):
		return memberStep{"promote", heir.ID, heir.Addr}, true
	case voters > want && spare != nil:
		return memberStep{"stand by", spare.ID, spare.Addr}, true
	}
	return memberStep{}, false
}

// worth orders managers by what their vote is worth now.
func (s *candidate) worth() int {
	switch {
	case s.gone:
		return 0
	case !s.Reachable:
		return 1
	}
	return 2
}
