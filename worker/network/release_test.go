package network

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/core/assignment"
)

func TestMeshAddressIsAvoidedAfterItsTaskEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, remote := []netip.Addr{netip.MustParseAddr("10.252.1.252")}, []netip.Addr{netip.MustParseAddr("10.252.2.252")}
		n := &Network{cfg: Config{NodeID: "n1"}, released: map[netip.Addr]time.Time{}}
		n.known = n.known.With(assignment.Fabric{Endpoints: []assignment.Endpoint{
			{ID: "a", NodeID: "n1", Mesh: local}, {ID: "b", NodeID: "n2", Mesh: remote},
		}})
		n.noteReleasedLocked(&assignment.Fabric{Gone: &assignment.Gone{Endpoints: []string{"a", "b"}}})
		if got := n.recentlyReleased(); !slices.Equal(got, local) {
			t.Errorf("got %v, want %v", got, local)
		}
		time.Sleep(reuseDelay + time.Second)
		if got := n.recentlyReleased(); len(got) > 0 {
			t.Errorf("%v is still avoided", got)
		}
	})
}
