package autoscaler_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/internal/net/httperr"
	"shoal/manager/controller"
	"shoal/manager/managertest"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// cluster is the leader's API and controllers with simulated nodes, in virtual time.
// Its one service is called web.
type cluster struct {
	t     *testing.T
	store *statetest.Store
	term  *managertest.Term

	mu sync.Mutex
	world
}

// world is what the nodes and servers report.
type world struct {
	cpus     float64 // shared by the running tasks
	memory   int64   // of each task
	open     int     // connections, on node h1
	usedAt   time.Time
	requests usage.Requests // on each node
	silent   string         // a node that does not respond
	external string         // the body of the signal; empty: it fails
	refuse   bool           // the webhook fails
	hooks    []autoscale.Notification
}

func run(t *testing.T, test func(c *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		root := &state.Cluster{FeatureLevel: state.Level}
		ingress, err := allocator.FirstIngress(root)
		c := &cluster{t: t, store: statetest.New(root, ingress, statetest.Node("h1"), statetest.Node("h2"))}
		c.ok(err)
		c.usedAt = time.Now()
		c.elect()
		c.wait(500 * time.Millisecond) // so that tests act between evaluations
		test(c)
	})
}

// elect replaces the leader, so that everything in its memory is lost.
func (c *cluster) elect() {
	if c.term != nil {
		c.term.Stop()
	}
	c.term = managertest.Start(c.t, managertest.Config{Store: c.store, Usage: c.usage, Signals: c, Workers: c.work})
}

// work starts and stops tasks at once. The image "broken" fails.
func (c *cluster) work(ctx context.Context) error {
	return controller.Loop(ctx, c.store, controller.Every(100*time.Millisecond), func(ctx context.Context) (time.Time, error) {
		return time.Time{}, c.store.Update(ctx, func(v *state.View) (changes []state.Change, _ error) {
			for old := range v.Tasks() {
				t := *old
				if t.Status.State, t.Status.At = nextState(v, old), time.Now(); t.Status.State != old.Status.State {
					changes = append(changes, state.Put(&t))
				}
			}
			return changes, nil
		})
	})
}

func nextState(v *state.View, t *state.Task) taskstate.State {
	switch {
	case t.Status.State < taskstate.Assigned || t.Status.State.Terminal():
		return t.Status.State
	case t.Desired > taskstate.Running:
		return taskstate.Shutdown
	case v.Revision(t.ServiceID, t.Revision).Spec.TaskTemplate.ContainerSpec.Image == "broken":
		return taskstate.Failed
	case v.Revision(t.ServiceID, t.Revision).Spec.TaskTemplate.ContainerSpec.Image == "unready":
		return min(t.Desired, taskstate.Starting)
	}
	return t.Desired
}

func (c *cluster) usage(_ context.Context, nodeID string) (r usage.Report, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if nodeID == c.silent {
		return r, errors.New("unreachable")
	}
	v := c.store.View()
	running := slices.DeleteFunc(slices.Collect(v.Tasks()), func(t *state.Task) bool { return t.Status.State != taskstate.Running })
	for _, t := range running {
		if t.NodeID == nodeID {
			r.Tasks = append(r.Tasks, usage.Task{ID: t.ID, NanoCPUs: int64(c.cpus * 1e9 / float64(len(running))), Memory: c.memory})
		}
	}
	for s := range v.Services() {
		t := usage.Traffic{ServiceID: s.ID, Idle: time.Hour}
		if nodeID == "h1" {
			t.Open, t.Idle = c.open, time.Since(c.usedAt)
		}
		r.Traffic = append(r.Traffic, t)
		c.requests.ServiceID = s.ID
		r.Requests = append(r.Requests, c.requests)
	}
	return r, nil
}

// RoundTrip is the external signal and the webhook.
func (c *cluster) RoundTrip(r *http.Request) (*http.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fails := c.external == ""
	if r.Method == http.MethodPost {
		var n autoscale.Notification
		if err := json.NewDecoder(r.Body).Decode(&n); err != nil {
			return nil, err
		}
		c.hooks, fails = append(c.hooks, n), c.refuse
	}
	if fails {
		return nil, errors.New("connection refused")
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(c.external))}, nil
}

func (c *cluster) set(change func(*world)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.world)
}

func (c *cluster) load(cpus float64) { c.set(func(w *world) { w.cpus = cpus }) }
func (c *cluster) serve(body string) { c.set(func(w *world) { w.external = body }) }

func (c *cluster) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) contains(got, want string) {
	c.t.Helper()
	if !strings.Contains(got, want) {
		c.t.Fatalf("got %q, want %q", got, want)
	}
}

func (c *cluster) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// after waits, and then checks the replica count.
func (c *cluster) after(d time.Duration, replicas int) {
	c.t.Helper()
	c.wait(d)
	if got := c.web().Replicas(); got != replicas {
		c.t.Fatalf("got %d replicas, want %d; %+v\n%s", got, replicas, c.store.View().Autoscaler(c.web().ID), c.history())
	}
}

func (c *cluster) web() *state.Service { return c.store.View().ServiceByName("web") }

func (c *cluster) request(method, path string, in, out any) error {
	body, err := json.Marshal(in)
	c.ok(err)
	r, w := httptest.NewRequestWithContext(c.t.Context(), method, path, bytes.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	c.term.ServeHTTP(w, r)
	synctest.Wait() // so that the controllers do not race with the next step of the test
	switch {
	case w.Code >= http.StatusBadRequest:
		return httperr.Parse(w.Code, w.Body.Bytes())
	case out != nil:
		c.ok(json.Unmarshal(w.Body.Bytes(), out))
	}
	return nil
}

const autoscalerPath = "/shoal/v1/autoscalers/web"

func (c *cluster) post(path string, in any) {
	c.t.Helper()
	c.ok(c.request(http.MethodPost, path, in, nil))
}

// spec is a published service whose tasks reserve one CPU, with the policy in its label.
func spec(policy string, replicas uint64) api.ServiceSpec {
	s, _ := statetest.Service("web", replicas)
	if policy != "" {
		s.Spec.Labels[autoscale.Label] = policy
	}
	s.Spec.TaskTemplate.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{NanoCPUs: 1e9}}
	s.Spec.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 80}}}
	return api.ServiceSpec{ServiceSpec: s.Spec}
}

func (c *cluster) create(policy string, replicas uint64) {
	c.t.Helper()
	c.post("/services/create", spec(policy, replicas))
}

func (c *cluster) policy(text string) *autoscale.Policy {
	p, err := autoscale.Parse(text)
	c.ok(err)
	return p
}

// send updates the service and returns the warnings.
func (c *cluster) send(s api.ServiceSpec) (string, error) {
	var response swarm.ServiceUpdateResponse
	err := c.request(http.MethodPost, fmt.Sprintf("/services/web/update?version=%d", c.web().Version.Index), s, &response)
	return strings.Join(response.Warnings, "\n"), err
}

// update changes the stored spec, as Docker's CLI does.
func (c *cluster) update(change func(*swarm.ServiceSpec)) string {
	c.t.Helper()
	var s swarm.Service
	c.ok(c.request(http.MethodGet, "/services/web?insertDefaults=true", nil, &s))
	change(&s.Spec)
	warnings, err := c.send(api.ServiceSpec{ServiceSpec: s.Spec})
	c.ok(err)
	return warnings
}

func (c *cluster) scale(n uint64) string {
	return c.update(func(s *swarm.ServiceSpec) { s.Mode.Replicated.Replicas = &n })
}

func (c *cluster) status() string {
	var s autoscale.Status
	c.ok(c.request(http.MethodGet, autoscalerPath, nil, &s))
	return fmt.Sprintf("%s: %s %v", s.State, s.Message, s.Signals)
}

func (c *cluster) why() string {
	var why api.Why
	c.ok(c.request(http.MethodGet, "/shoal/v1/why/web", nil, &why))
	return why.Cause
}

func (c *cluster) history() string {
	var lines []string
	for o := range c.store.View().ScalingDecisions("") {
		d := o.Decision
		lines = append(lines, fmt.Sprintf("%s %d>%d %v (%s) %s", d.Action, d.From, d.To, d.Signals, d.Limit, d.Message))
	}
	return strings.Join(lines, "\n")
}

func (c *cluster) metric(name string) float64 {
	families, err := c.term.Registry.Gather()
	c.ok(err)
	for _, f := range families {
		if f.GetName() == "shoal_autoscaler_"+name {
			return f.GetMetric()[0].GetGauge().GetValue()
		}
	}
	c.t.Fatalf("no metric %s", name)
	return 0
}

// quiet checks that nothing is written while f runs.
func (c *cluster) quiet(f func()) {
	c.t.Helper()
	before := c.store.View().Index()
	f()
	if events, _ := c.store.View().Since(before); len(events) > 0 {
		c.t.Fatalf("%d changes, the first of them %+v", len(events), events[0].Object())
	}
}
