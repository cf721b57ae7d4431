package api_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/overview"
	"shoal/core/taskstate"
	"shoal/raftstore/state/statetest"
)

func overviewHarness(t *testing.T) *harness {
	web, webRevision := statetest.Service("web", 3, statetest.InStack("shop"), func(s *swarm.ServiceSpec) {
		s.TaskTemplate.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{MemoryBytes: 100}}
	})
	db, dbRevision := statetest.Service("db", 1)
	return newHarness(t, statetest.Node("n1"), statetest.Node("n2", statetest.Down), web, webRevision, db, dbRevision,
		statetest.Task("old", "web", 1, "n1", statetest.Desired(taskstate.Shutdown), statetest.Observed(taskstate.Failed)),
		statetest.Task("w1", "web", 1, "n1"), statetest.Task("w2", "web", 2, "n1", statetest.Observed(taskstate.Starting)),
		statetest.Task("w3", "web", 3, "n2"), statetest.Task("d1", "db", 1, "n1"))
}

func (h *harness) overview(query string) (out overview.Overview) {
	h.Helper()
	status, body := h.call("GET", overview.Path+query, nil)
	if err := json.Unmarshal([]byte(body), &out); err != nil || status != http.StatusOK {
		h.Fatalf("%s: %d %s", query, status, body)
	}
	return out
}

func TestOverviewCountsTasks(t *testing.T) {
	got := overviewHarness(t).overview("")
	if n := got.Nodes[0]; n.Tasks != 3 || n.Running != 2 || n.Reserved.MemoryBytes != 200 {
		t.Errorf("ready node: %+v", n)
	}
	if n := got.Nodes[1]; n.Tasks != 0 || n.Running != 0 {
		t.Errorf("a node that is down has tasks: %+v", n)
	}
	if s := got.Services[1]; s.Name != "web" || s.Stack != "shop" || s.Available != 1 || s.Desired != 3 || s.Converged {
		t.Errorf("service: %+v", s)
	}
}

func TestOverviewPagesTasks(t *testing.T) {
	h := overviewHarness(t)
	for _, c := range []struct {
		query                  string
		tasks                  []string
		total, nodes, services int
	}{
		{"", nil, 0, 2, 2},
		{"?limit=10", []string{"d1", "w1", "w2", "w3", "old"}, 5, 2, 2},
		{"?service=web&offset=1&limit=2", []string{"w2", "w3"}, 4, 0, 1},
		{"?stack=shop&offset=9223372036854775807&limit=2", nil, 4, 0, 1},
		{"?node=n2&limit=2", []string{"w3"}, 1, 1, 0},
	} {
		got := h.overview(c.query)
		var ids []string
		for _, task := range got.Tasks {
			ids = append(ids, task.ID)
		}
		if !slices.Equal(ids, c.tasks) || got.TotalTasks != c.total || len(got.Nodes) != c.nodes || len(got.Services) != c.services {
			t.Errorf("%q: tasks %v of %d, %d nodes, %d services; want %+v", c.query, ids, got.TotalTasks, len(got.Nodes), len(got.Services), c)
		}
	}
}

func TestOverviewRefusesBadQueries(t *testing.T) {
	h := overviewHarness(t)
	for query, want := range map[string]int{
		"limit=-1": 400, "limit=1001": 400, "offset=x": 400, "service=web&node=n1": 400, "stack=shop&node=n1": 400,
		"service=missing": 404, "node=missing": 404,
	} {
		if status, body := h.call("GET", overview.Path+"?"+query, nil); status != want {
			t.Errorf("%s: %d %s, want %d", query, status, body, want)
		}
	}
}
