package top

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/google/go-cmp/cmp"

	"shoal/api/access"
	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// noon is after the creation of the objects in cluster.
var noon = time.Date(2100, 3, 10, 12, 0, 0, 0, time.UTC)

// cannedArchives responds by node ID. Other nodes are too old.
type cannedArchives[T any] map[string]T

func (c cannedArchives[T]) RoundTrip(r *http.Request) (*http.Response, error) {
	response, found := c[r.URL.Host]
	if !found {
		return &http.Response{StatusCode: http.StatusNotFound, Body: io.NopCloser(strings.NewReader(`{"message":"call not found"}`))}, nil
	}
	body, err := json.Marshal(response)
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(body))}, err
}

func cluster() *state.View {
	web, _ := statetest.Service("web", 1, statetest.InStack("shop"))
	web.ActiveRoutes = []ingress.Route{{Host: "new.test", Port: 80}}
	blog, _ := statetest.Service("blog", 1, statetest.InStack("blog"))
	return statetest.New(web, blog, statetest.Node("a"), statetest.Node("b"), statetest.Node("old"), statetest.Node("down", statetest.Down)).View()
}

var missing = []usage.MissingNode{
	{ID: "down", Name: "down", Error: "node is down"}, {ID: "old", Name: "old", Error: "call not found"},
}

func measured(intervals, tasks int64, latencies ...time.Duration) (s usage.StepSums) {
	s.Host.Count = intervals
	for range intervals * tasks {
		s.Tasks.Add(usage.OneSample(usage.Amount{NanoCPUs: 1e8, MemoryBytes: 1 << 20}))
	}
	for _, latency := range latencies {
		s.Requests.Observe(latency, false, false)
	}
	return s
}

func TestSeriesTellGapsFromZero(t *testing.T) {
	route := func(minute time.Duration) []usage.RouteSums {
		since := noon.Add(minute * time.Minute)
		failing := []usage.FailurePeriod{{Since: since, Until: since.Add(time.Minute), Requests: 2, Failures: 1}}
		return []usage.RouteSums{{ServiceID: "web", Route: "old.test", Failing: failing}}
	}
	nodes := Archives{cannedArchives[usage.Archive]{
		"a": {
			Steps:    []usage.StepSums{measured(6, 2, time.Millisecond), measured(6, 0), measured(0, 0), measured(0, 0, time.Millisecond), {}},
			Services: map[string]usage.ServiceSums{"web": {}}, Routes: route(0), Warnings: []string{"damaged"},
		},
		"b": {Steps: []usage.StepSums{measured(3, 1, 1024*time.Millisecond), measured(6, 0), measured(6, 0), {}, {}}, Routes: route(1)},
	}}
	got, err := nodes.Figures(t.Context(), cluster(), usage.Query{Since: noon.Add(time.Second)}, noon.Add(5*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	one := usage.RequestFigures{Count: 1, PerSecond: 1. / 60, P50: time.Millisecond, P95: time.Millisecond, P99: time.Millisecond}
	want := []usage.Point{
		{
			Time:     noon,
			Tasks:    &usage.TaskFigures{Replicas: 3, Mean: usage.Amount{NanoCPUs: 3e8, MemoryBytes: 3 << 20}, Peak: usage.Amount{NanoCPUs: 1e8, MemoryBytes: 1 << 20}},
			Requests: &usage.RequestFigures{Count: 2, PerSecond: 2. / 60, P50: time.Millisecond, P95: 1024 * time.Millisecond, P99: 1024 * time.Millisecond},
		},
		{Time: noon.Add(time.Minute), Tasks: &usage.TaskFigures{}, Requests: &usage.RequestFigures{}},
		{Time: noon.Add(2 * time.Minute)},                 // the node with the tasks was not measuring
		{Time: noon.Add(3 * time.Minute), Requests: &one}, // only its proxy was running
		{Time: noon.Add(4 * time.Minute)},
	}
	if diff := cmp.Diff(want, got.Points); diff != "" {
		t.Errorf("points (-want +got):\n%s", diff)
	}
	routes := []usage.RouteFigures{{Route: "new.test", ServiceID: "web", Service: "web"}, {
		Route: "old.test", ServiceID: "web", Service: "web", Removed: true,
		Failing: []usage.FailurePeriod{{Since: noon, Until: noon.Add(2 * time.Minute), Requests: 4, Failures: 2}},
	}}
	if diff := cmp.Diff(routes, got.Routes); diff != "" {
		t.Errorf("routes (-want +got):\n%s", diff)
	}
	if !slices.Equal(got.Missing, missing) || !slices.Equal(got.Warnings, []string{"node a: damaged"}) {
		t.Errorf("missing: %+v, warnings: %q", got.Missing, got.Warnings)
	}
}

func TestStep(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct{ ago, length, wanted, step time.Duration }{
		{time.Hour, time.Hour, 0, time.Minute},
		{day, day, 0, 5 * time.Minute},
		{day, day, time.Second, time.Minute},
		{usage.Week, usage.Week, 0, 30 * time.Minute},
		{usage.Week, usage.Week, time.Minute, 10 * time.Minute},
		{2 * day, time.Hour, 0, 10 * time.Minute},
		{day, day, 100 * day, day},
	} {
		since := noon.Add(-c.ago)
		if got := chooseStep(c.wanted, since, since.Add(c.length), noon); got != c.step {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestLimitedCallerSelectsOnlyItsServices(t *testing.T) {
	v := rbac.View(cluster(), &access.Rights{Role: access.Viewer, Stacks: []string{"shop"}})
	if _, got, err := selectServices(v, "", nil); err != nil || got.AllServices || !slices.Equal(got.ServiceIDs, []string{"web"}) {
		t.Errorf("%+v, %v", got, err)
	}
	if _, _, err := selectServices(v, "blog", nil); !errdefs.IsNotFound(err) {
		t.Errorf("another stack: %v", err)
	}
}

func TestAStackKeepsTheFiguresOfItsRemovedServices(t *testing.T) {
	web, _ := statetest.Service("web", 1, statetest.InStack("shop"))
	moved, _ := statetest.Service("moved", 1, statetest.InStack("blog"))
	shop := &state.Stack{Name: "shop", Members: []state.StackMember{{ID: "web"}, {ID: "moved"}, {ID: "old", Name: "shop_old"}}}
	blog := &state.Stack{Name: "blog", Members: []state.StackMember{{ID: "secret", Name: "blog_secret"}}}
	whole := statetest.New(web, moved, shop, blog, statetest.Node("a")).View()
	limited := rbac.View(whole, &access.Rights{Role: access.Viewer, Stacks: []string{"shop"}})
	for stack, v := range map[string]*state.View{"shop": whole, "": limited} {
		if _, got, err := selectServices(v, stack, nil); err != nil || !slices.Equal(got.ServiceIDs, []string{"web", "old"}) {
			t.Errorf("stack %q: %+v, %v", stack, got, err)
		}
	}
	nodes := Archives{cannedArchives[usage.Archive]{"a": {Routes: []usage.RouteSums{{ServiceID: "old", Route: "shop.test"}}}}}
	got, err := nodes.Figures(t.Context(), limited, usage.Query{Stack: "shop"}, noon)
	if err != nil || len(got.Routes) != 1 || got.Routes[0].Service != "shop_old" || !got.Routes[0].Removed {
		t.Errorf("%+v, %v", got.Routes, err)
	}
}

func TestRemovedServicesCountTowardsTheLimitOfASelection(t *testing.T) {
	web, _ := statetest.Service("web", 1, statetest.InStack("shop"))
	shop := &state.Stack{Name: "shop"}
	for i := range maxServices {
		shop.Members = append(shop.Members, state.StackMember{ID: fmt.Sprint("old", i)})
	}
	_, got, err := selectServices(statetest.New(web, shop).View(), "shop", nil)
	if err != nil || len(got.ServiceIDs) != maxServices || got.ServiceIDs[0] != "web" {
		t.Errorf("%d services, %v", len(got.ServiceIDs), err)
	}
}

func TestRequestsOfAllProxiesAreMergedByTime(t *testing.T) {
	logs := cannedArchives[usage.RequestLog]{}
	for i := range usage.MaxLogEntries + 2 {
		node := []string{"a", "b"}[i%2]
		r := usage.LoggedRequest{ID: fmt.Sprint(i), Time: noon.Add(time.Duration(i))}
		logs[node] = usage.RequestLog{Requests: append(logs[node].Requests, r), KeptSince: noon.Add(-time.Duration(i%2) * time.Hour)}
	}
	got, err := Archives{logs}.RequestLog(t.Context(), cluster(), usage.LogQuery{}, noon)
	if err != nil {
		t.Fatal(err)
	}
	oldest := []usage.LoggedRequest{{ID: "2", Node: "a", Time: noon.Add(2)}, {ID: "3", Node: "b", Time: noon.Add(3)}}
	if !cmp.Equal(got.Requests[:2], oldest) || !got.Truncated || !got.KeptSince.Equal(noon) || !slices.Equal(got.Missing, missing) {
		t.Errorf("%+v, truncated: %v, kept since %s, missing: %+v", got.Requests[:2], got.Truncated, got.KeptSince, got.Missing)
	}
}

func TestARemovedNodeIsNamed(t *testing.T) {
	v := statetest.New(&state.Audit{ID: "1", Call: "DELETE /nodes/h9", At: noon}).View()
	v = rbac.View(v, &access.Rights{Role: access.Viewer, Stacks: []string{"shop"}})
	warning := []string{"node h9 was removed at 2100-03-10T12:00:00Z, and its figures and requests with it"}
	for offset, want := range map[time.Duration][]string{-time.Minute: warning, time.Minute: nil} {
		figures, err := Archives{}.Figures(t.Context(), v, usage.Query{Since: noon.Add(offset)}, noon.Add(time.Hour))
		log, logErr := Archives{}.RequestLog(t.Context(), v, usage.LogQuery{Since: noon.Add(offset)}, noon.Add(time.Hour))
		if err != nil || logErr != nil || !slices.Equal(figures.Warnings, want) || !slices.Equal(log.Warnings, want) {
			t.Errorf("from %s after the removal: %q, %v; %q, %v", offset, figures.Warnings, err, log.Warnings, logErr)
		}
	}
}

func TestBadLogQueries(t *testing.T) {
	for want, q := range map[string]usage.LogQuery{
		"invalid status":         {Status: "bad"},
		"invalid id":             {ID: "a b"},
		"invalid host":           {Host: "https://a.test"},
		"a port":                 {Host: "a.test:80"},
		"since is in the future": {Since: noon.Add(time.Hour)},
		"until must be later":    {Since: noon, Until: noon.Add(-time.Hour)},
		"more than 7 days ago":   {Until: noon.AddDate(0, -1, 0)},
		"cannot be combined":     {Stack: "shop", Services: []string{"web"}},
	} {
		if _, err := (Archives{}).RequestLog(t.Context(), cluster(), q, noon); !errdefs.IsInvalidArgument(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", q, err)
		}
	}
}
