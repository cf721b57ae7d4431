package top

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/go-units"
	"github.com/google/go-cmp/cmp"

	"shoal/api/autoscale"
	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// cannedNodes responds as the node that the host of the URL names.
type cannedNodes struct{}

func (cannedNodes) RoundTrip(r *http.Request) (*http.Response, error) {
	respond := func(status int, body string) (*http.Response, error) {
		return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
	switch r.URL.Host {
	case "busy":
		return respond(http.StatusServiceUnavailable, `{"message":"too many requests"}`)
	case "history":
		return respond(http.StatusOK, `[{"ServiceID":"own"},{"ServiceID":"other"}]`)
	case "proxy1", "proxy2":
		return respond(http.StatusOK, `{"requests":[{"serviceID":"web","inFlight":1},{"serviceID":"hidden","revision":1,"inFlight":9},
			{"serviceID":"web","revision":1,"recent":{"requests":90,"latency":[90]}},
			{"serviceID":"web","revision":2,"inFlight":2,"recent":{"requests":10,"failures":5,"latency":[0,0,0,0,0,0,0,0,10]}}]}`)
	case "hung":
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return respond(http.StatusOK, `{"tasks":[{"id":"a","nanoCPUs":1,"memory":2},{"id":"b","nanoCPUs":3,"memory":4}]}`)
}

func TestHistoryOmitsHiddenServices(t *testing.T) {
	db, err := state.New()
	if err != nil {
		t.Fatal(err)
	}
	draft := state.NewDraft(db.View())
	if err := draft.Add([]state.Change{state.Put(&state.Service{ID: "own"})}); err != nil {
		t.Fatal(err)
	}
	nodes := []*state.Node{{ID: "history"}}
	for v, want := range map[*state.View]int{draft.View(): 2, draft.View().Filtered(func(o state.Object) state.Object { return o }): 1} {
		if got := NewNodes(cannedNodes{}).History(t.Context(), v, nodes, "").Series; len(got) != want || got[0].ServiceID != "own" {
			t.Errorf("got %+v, want %d series", got, want)
		}
	}
}

func TestNodesWithoutAResponseAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var changes []state.Change
		for _, id := range []string{"down", "hung", "ok"} {
			n := &state.Node{}
			if n.ID = id; id == "down" {
				n.Status.State = swarm.NodeStateDown
			}
			changes = append(changes, state.Put(n))
		}
		db, err := state.New()
		if err == nil {
			err = db.Apply(state.Entry{Version: state.EntryVersion, First: 1, Updates: [][]state.Change{changes}})
		}
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		got, err := NewNodes(cannedNodes{}).OfNodes(t.Context(), db.View(), nil)
		want := []usage.NodeUsage{
			{ID: "down", Name: "down", Error: "node is down"},
			{ID: "hung", Name: "hung", Error: "node did not respond within 3s"},
			{ID: "ok", Name: "ok", Sampled: 2, Used: &usage.Amount{NanoCPUs: 4, MemoryBytes: 6}},
		}
		if diff := cmp.Diff(want, got); diff != "" || err != nil || time.Since(start) != timeout {
			t.Errorf("after %s: %v (-want +got):\n%s", time.Since(start), err, diff)
		}
	})
}

func TestSuggest(t *testing.T) {
	profile := func(peakMiB int64, counts map[int64]int) usage.Profile {
		return usage.Profile{MilliCPUs: counts, PeakMemory: peakMiB * units.MiB, Observed: time.Hour}
	}
	amount := func(milliCPUs, mib int64) *usage.Amount {
		return &usage.Amount{NanoCPUs: milliCPUs * 1e6, MemoryBytes: mib * units.MiB}
	}
	busy := []usage.Profile{profile(100, map[int64]int{100: 80, 200: 10}), profile(200, map[int64]int{2000: 10})}
	for _, c := range []struct {
		name     string
		profiles []usage.Profile
		limit    usage.Amount
		policy   *autoscale.Policy
		want     *usage.Amount
	}{
		{name: "no samples"},
		{name: "too short", profiles: []usage.Profile{{Observed: 4 * time.Minute}, {Observed: 4 * time.Minute}}},
		{name: "floors", profiles: []usage.Profile{profile(1, map[int64]int{0: 360})}, want: amount(10, 32)},
		{name: "percentile over all nodes", profiles: busy, want: amount(230, 240)},
		{name: "at most the limit", profiles: busy, limit: *amount(150, 210), want: amount(150, 210)},
		{name: "CPU is an autoscaling percentage", profiles: busy, policy: &autoscale.Policy{Min: 1, Max: 2}, want: amount(0, 240)},
		{name: "absolute target", profiles: busy, policy: &autoscale.Policy{Min: 1, Max: 2, CPU: autoscale.Target{Value: 1e8}}, want: amount(230, 240)},
	} {
		if got, _ := suggest(c.profiles, c.limit, c.policy); !cmp.Equal(got, c.want) {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestRequestsAreSummedOverIngressNodes(t *testing.T) {
	db, _ := statetest.Service("db", 0)
	web, _ := statetest.Service("web", 0)
	web.ActiveRoutes = []ingress.Route{{Host: "web.test", Port: 80}}
	store := statetest.New(db, web, statetest.Node("proxy1"), statetest.Node("proxy2"), statetest.Node("down", statetest.Down))
	got, err := NewNodes(cannedNodes{}).OfServices(t.Context(), store.View(), nil)
	want := []usage.ServiceUsage{{ID: "db", Name: "db", Tasks: []usage.TaskUsage{}}, {
		ID: "web", Name: "web", Tasks: []usage.TaskUsage{}, Missing: []usage.MissingNode{{ID: "down", Name: "down", Error: "node is down"}},
		Requests: &usage.RequestRate{PerSecond: 20, ErrorPercent: 5, P95: 2 * time.Millisecond, InFlight: 6},
		Revisions: []usage.RevisionRate{
			{Revision: 2, PerSecond: 2, ErrorPercent: 50, P95: 2 * time.Millisecond, InFlight: 4},
			{Revision: 1, PerSecond: 18, P95: time.Millisecond},
		},
	}}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}
