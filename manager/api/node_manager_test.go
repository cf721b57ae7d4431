package api_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// What a node says of its vote: V votes, S stands by; in small letters it does not
// answer. The first manager leads, the second is looked at.
func TestANodeSaysWhatItsVoteIsWorth(t *testing.T) {
	for managers, want := range map[string]string{
		"VV":    "",
		"VvV":   "voting manager is unreachable: 2 of 3 managers are reachable, and the cluster can tolerate 0 more failures",
		"VvVVV": "4 of 5 managers are reachable, and the cluster can tolerate 1 more",
		"VvVS":  "A non-voting manager replaces it at 2026-12-24T00:05:00Z",
		"VSVV":  "becomes a voter when needed, such as when a voter has been down for 5m0s",
		"VsVV":  "non-voting manager: quorum is not affected",
	} {
		down := func(n *state.Node) { n.DownSince = time.Date(2026, 12, 24, 0, 0, 0, 0, time.UTC) }
		objects, peers := []state.Object{clusterObject()}, []query.Peer{}
		for i, l := range managers {
			id := "m" + string(rune('1'+i))
			objects = append(objects, statetest.Node(id, statetest.Manager, down))
			peers = append(peers, query.Peer{NodeID: id, Leader: i == 0, Reachable: l == 'V' || l == 'S', Standby: l == 'S' || l == 's'})
		}
		h := newHarness(t, objects...)
		h.peers = peers
		n, raw, err := h.docker.NodeInspectWithRaw(t.Context(), "m2")
		if err != nil {
			t.Fatal(err)
		}
		if got := n.Status.Message; !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", managers, got, want)
		}
		var shown struct{ ManagerStatus struct{ Standby bool } }
		if err := json.Unmarshal(raw, &shown); err != nil || shown.ManagerStatus.Standby != peers[1].Standby {
			t.Errorf("%s: shown as %s, %v", managers, raw, err)
		}
	}
}

func TestStandbyAfterIsASettingOfTheCluster(t *testing.T) {
	h := newHarness(t, clusterObject())
	update := func(body any) (int, string) {
		t.Helper()
		return h.call("POST", "/swarm/update?version="+h.store.View().Cluster().Version.String(), body)
	}
	type spec struct {
		swarm.Spec
		StandbyAfter *time.Duration `json:",omitempty"`
	}
	if status, text := update(spec{h.store.View().Cluster().Spec, new(time.Second)}); status != 400 || !strings.Contains(text, "StandbyAfter") {
		t.Errorf("a second: %d %s", status, text)
	}
	for _, want := range []time.Duration{time.Hour, time.Hour, 0} {
		sent := spec{h.store.View().Cluster().Spec, &want}
		if want == h.store.View().Cluster().StandbyAfter {
			sent.StandbyAfter = nil // a client that does not know it
		}
		if status, text := update(sent); status != 200 || h.store.View().Cluster().StandbyAfter != want {
			t.Errorf("%s: %d %s, is %s", want, status, text, h.store.View().Cluster().StandbyAfter)
		}
		if _, text := h.call("GET", "/swarm", nil); strings.Contains(text, "StandbyAfter") != (want != 0) {
			t.Errorf("%s: %s", want, text)
		}
	}
}
