package replication

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/raftstore"
)

func TestAManagerThatDiffersIsNamed(t *testing.T) {
	var log bytes.Buffer
	m := &Comparison{NodeID: "m1", Log: slog.New(slog.NewTextHandler(&log, nil))}
	peers := []raftstore.Peer{
		{ID: "m1", Addr: "m1", Reachable: true},
		{ID: "m2", Addr: "m2", Reachable: true},
		{ID: "m3", Addr: "m3", Reachable: true},
		{ID: "m4", Addr: "m4", Reachable: true},
		{ID: "m5", Addr: "m5"},
	}
	got, count := m.differing(stateHash{7, "a"}, peers, func(addr string, index uint64) (string, error) {
		hash, ok := map[string]string{"m2": "a", "m3": "b"}[addr]
		if !ok || index != 7 {
			return "", errors.New("no answer")
		}
		return hash, nil
	})
	if diff := cmp.Diff(map[string]bool{"m1": false, "m2": false, "m3": true}, got); diff != "" || count != 1 {
		t.Errorf("differ (-want +got):\n%s", diff)
	}
	if n := strings.Count(log.String(), "level=ERROR"); n != 1 || !strings.Contains(log.String(), "node=m3") {
		t.Errorf("log: %s", log.String())
	}
}
