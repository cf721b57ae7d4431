package ca

import (
	"fmt"
	"testing"

	"shoal/raftstore/state"
)

// A removed node has the keys of the backup.
func TestARestoreKeepsTheKeysOfTraffic(t *testing.T) {
	keys := func(key string) *state.Cluster {
		return &state.Cluster{GossipKeys: [][]byte{[]byte("gossip " + key)}, OverlayKeys: [][]byte{[]byte("overlay " + key)}}
	}
	got := WithKeysOf(keys("old"), keys("new"))
	if text := fmt.Sprintf("%s %s", got.GossipKeys, got.OverlayKeys); text != "[gossip new] [overlay new]" {
		t.Errorf("the restored cluster has the keys %s", text)
	}
}
