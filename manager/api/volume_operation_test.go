package api_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	shoal "shoal/api"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func volumeOperationHarness(t *testing.T) *harness {
	t.Helper()
	cluster := &state.Cluster{FeatureLevel: state.Level}
	cluster.ID = "cluster"
	h := newHarness(t, cluster, &state.PersistentVolume{
		ID: "v1", Name: "db", Phase: volumespec.Ready,
		Location: volumespec.Location{ID: "l1", NodeID: "a", Storage: volumespec.Storage{Driver: volumespec.Docker}},
	})
	for _, name := range []string{"a", "b"} {
		h.store.Put(statetest.Node(name, func(n *state.Node) { n.Capabilities = []string{assignment.CapabilityVolumes} }),
			&state.NodeStorage{NodeID: name, Tools: []string{volumerpc.Rsync}, Allocatable: map[string]int64{"": 1 << 30}})
	}
	return h
}

func TestRepeatedMoveStartsOneOperation(t *testing.T) {
	h := volumeOperationHarness(t)
	move := func(requestID string) (int, string) {
		return h.call("POST", "/shoal/v1/volumes/db/move", volumespec.Move{Node: "b"}, shoal.RequestHeader+": "+requestID)
	}
	_, first := move("1")
	var op volumespec.Operation
	if err := json.Unmarshal([]byte(first), &op); err != nil || op.Step != "preparing b" {
		t.Fatalf("response %s, %v", first, err)
	}
	if _, again := move("1"); again != first {
		t.Errorf("the repeated request got %s, want %s", again, first)
	}
	if status, text := move("2"); status != http.StatusConflict {
		t.Errorf("a second move: %d %s", status, text)
	}
	if status, text := h.call("DELETE", "/shoal/v1/volume-operations/"+op.ID[:8], nil); status != http.StatusOK {
		t.Errorf("cancel: %d %s", status, text)
	}
	_, text := h.call("GET", "/shoal/v1/volume-operations/"+op.ID, nil)
	if p := h.store.View().PersistentVolume("v1"); !strings.Contains(text, `"Done":true,"Error":"cancelled"`) || p.Operation != "" {
		t.Errorf("after the cancellation: %s, volume %+v", text, p)
	}
}

func TestBadVolumeOperationsChangeNothing(t *testing.T) {
	h := volumeOperationHarness(t)
	before := h.hash()
	for _, c := range []struct {
		call   string
		body   any
		status int
	}{
		{"POST /volumes/db/move", `{"Target":"b"}`, http.StatusBadRequest},
		{"POST /volumes/nope/move", `{}`, http.StatusNotFound},
		{"POST /volumes/db/snapshots", `{"Name":""}`, http.StatusBadRequest},
		{"POST /volumes/db/restore", `{"Snapshot":"s1","Backup":"b1"}`, http.StatusBadRequest},
		{"POST /volumes/db/restore", `{"Repository":{"URL":"/backup","PasswordSecret":"nope"}}`, http.StatusNotFound},
		{"POST /volumes/db/clone", `{"Claim":{"Name":"copy"},"Node":"nope"}`, http.StatusNotFound},
		{"POST /volumes/db/backup", `{"URL":"relative"}`, http.StatusBadRequest},
		{"POST /volumes/db/promote", nil, http.StatusConflict},
		{"POST /volume-backups", `{"Repository":{"URL":"/backup"}}`, http.StatusBadRequest},
		{"POST /nodes/nope/drain", nil, http.StatusNotFound},
		{"GET /volume-snapshots?volume=nope", nil, http.StatusNotFound},
		{"DELETE /volumes/db/snapshots/nope", nil, http.StatusNotFound},
		{"DELETE /volume-operations/nope", nil, http.StatusNotFound},
	} {
		method, path, _ := strings.Cut(c.call, " ")
		if status, text := h.call(method, "/shoal/v1"+path, c.body); status != c.status || h.hash() != before {
			t.Errorf("%s %v: %d %s, want %d and no change", c.call, c.body, status, text, c.status)
		}
	}
}
