package check

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
)

func TestEveryNodeIsProbedEqually(t *testing.T) {
	var nodes []Peer
	for i := range 20 {
		nodes = append(nodes, Peer{NodeID: fmt.Sprint(i), Probe: netip.AddrFrom4([4]byte{10, 252, byte(i), 2})})
	}
	probed := map[string]int{}
	for i, self := range nodes {
		for _, target := range (Request{Self: self, Peers: slices.Concat(nodes[:i], nodes[i+1:], []Peer{{NodeID: "down"}})}).targets() {
			probed[target.NodeID]++
		}
	}
	for id, n := range probed {
		if n != maxTargets || len(probed) != len(nodes) {
			t.Errorf("node %s of %d is probed %d times", id, len(probed), n)
		}
	}
}
