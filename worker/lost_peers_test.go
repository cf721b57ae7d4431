package worker

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/core/assignment"
)

func TestLostPeers(t *testing.T) {
	var alive, before string
	l := lostPeers{self: "a", alive: func(id string) bool { return strings.Contains(alive, id) }}
	peers := map[string]assignment.Peer{"a": {}, "b": {}, "c": {}, "d": {}}
	now := time.Now()
	for _, step := range []struct {
		name        string
		after       time.Duration
		hasSession  bool
		alive, want string
	}{
		{"the managers decide during a session", 0, true, "", ""},
		{"gossip decides without one", time.Second, false, "b", "cd"},
		{"a peer returns", time.Hour, false, "bd", "c"},
		{"another one is lost", time.Second, false, "b", "cd"},
		{"a new session adds none, and keeps those that are still lost", time.Second, true, "d", "c"},
		{"until the leader has had time to decide", lostPeersLinger, true, "d", ""},
	} {
		now = now.Add(step.after)
		alive = step.alive
		changed := l.update(peers, nil, step.hasSession, now)
		got := strings.Join(slices.Sorted(maps.Keys(l.lost)), "")
		if got != step.want || changed != (got != before) {
			t.Errorf("%s: got %q (changed: %t), want %q", step.name, got, changed, step.want)
		}
		before = got
	}
}

func TestPeerWithANewAddressIsNotLost(t *testing.T) {
	l := lostPeers{alive: func(string) bool { return false }}
	l.update(map[string]assignment.Peer{"b": {Addr: netip.MustParseAddr("192.0.2.1")}}, nil, false, time.Now())
	changed := l.update(map[string]assignment.Peer{"b": {Addr: netip.MustParseAddr("192.0.2.2")}}, nil, true, time.Now())
	if !changed || len(l.lost) > 0 {
		t.Errorf("changed: %t, lost: %v", changed, l.lost)
	}
}

func TestPeerIsLostWhileItsPathIsBroken(t *testing.T) {
	l := lostPeers{alive: func(string) bool { return true }}
	peers := map[string]assignment.Peer{"b": {}, "c": {}}
	if changed := l.update(peers, []string{"b"}, true, time.Now()); !changed || !maps.Equal(l.lost, map[string]bool{"b": true}) {
		t.Errorf("broken: changed: %t, lost: %v", changed, l.lost)
	}
	if changed := l.update(peers, nil, true, time.Now()); !changed || len(l.lost) > 0 {
		t.Errorf("repaired: changed: %t, lost: %v", changed, l.lost)
	}
}
