package quorum

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/raftstore"
)

func TestNoLeaderRemedy(t *testing.T) {
	for _, tt := range []struct {
		voters, reachable int
		want              string
	}{
		{0, 0, "management port"},
		{3, 1, "shoal recover"},
		{2, 1, "shoal recover"},
		{3, 2, "leader election"},
	} {
		if got := noLeaderRemedy(tt.voters, tt.reachable); !strings.Contains(got, tt.want) {
			t.Errorf("%d of %d reachable: got %q, want %q", tt.reachable, tt.voters, got, tt.want)
		}
	}
}

func TestReachabilityIsTheLeadersOrGossips(t *testing.T) {
	for name, c := range map[string]struct {
		leader string
		want   map[string]bool
	}{
		"on the leader, as Raft has heard": {"a", map[string]bool{"a": true, "b": false, "c": true}},
		"on a follower, as gossip says":    {"b", map[string]bool{"a": true, "b": true, "c": false}},
		"the leader, whatever gossip says": {"c", map[string]bool{"a": true, "b": true, "c": true}},
		"without a leader, as gossip says": {"", map[string]bool{"a": true, "b": true, "c": false}},
	} {
		peers := []raftstore.Peer{{ID: "a", Reachable: true}, {ID: "b"}, {ID: "c", Reachable: true}}
		got := map[string]bool{}
		for _, p := range reachability(peers, "a", c.leader, func(id string) bool { return id == "c" }) {
			got[p.ID] = p.Reachable
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
