package problem_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/api/notify"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/dashboard/pages"
	"shoal/internal/net/wire"
	managerapi "shoal/manager/api"
	"shoal/manager/authz"
	"shoal/manager/controller"
	"shoal/manager/controller/gitsource"
	"shoal/manager/controller/notifier"
	"shoal/manager/controller/problem"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/node/listener"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const site = "shop.test"

// cluster has the routed service web of the stack shop on the node n1, and a second node. It runs no other controller.
type cluster struct {
	*statetest.Store
	t *testing.T
	// leader runs the controllers; follower only reads the store.
	leader, follower *problem.Monitor
	stopLeader       func()
	gitContacts      gitsource.Contacts

	mu sync.Mutex
	reports
	totals   ingress.Outcomes
	received []notify.Problem
}

// reports are what the leader learns from outside the store.
type reports struct {
	isSilent      bool // nodes do not respond
	isSourceStuck bool
	hasNoLeader   bool
	isRenewalLate bool
	term          uint64
	diskPercent   int64
	proxyError    string
	requests      ingress.Outcomes // to the site, in each report of n1
	failures      []controller.Failure
	peers         []query.Peer
	stateDiffers  map[string]bool
	unheard       map[string][]string // the peers that each node does not hear
	noFullSize    map[string][]string
}

func inCluster(t *testing.T, level int, test func(*cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		root := &state.Cluster{FeatureLevel: level, Routing: ingress.Settings{ACMEEmail: "ops@" + site}}
		c := &cluster{t: t, Store: statetest.New(root), stopLeader: func() {}}
		c.Put(statetest.Node("n1"), statetest.Node("n2"), webTask("t1", 1), destination("ops"))
		c.putWeb(1, nil)
		c.follower = c.newMonitor()
		c.elect()
		defer func() { c.stopLeader() }()
		c.pass(time.Minute)
		test(c)
	})
}

func destination(name string) *state.Destination {
	spec := notify.Spec{Name: name, Type: notify.Webhook, URL: "http://" + name, Secret: notify.NewSecret(), Delay: time.Second}
	return &state.Destination{Spec: spec}
}

func (c *cluster) putWeb(replicas uint64, change func(*state.Service)) {
	web, revision := statetest.Service("web", replicas, statetest.InStack("shop"))
	web.ActiveRoutes = []ingress.Route{{Host: site, Port: 80, TLS: ingress.TLSOff}}
	if change != nil {
		change(web)
	}
	c.Put(web, revision)
}

func webTask(id string, slot int, options ...func(*state.Task)) *state.Task {
	return statetest.Task(id, "web", slot, "n1", options...)
}

func (c *cluster) report(change func(*reports)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.reports)
}

func (c *cluster) current() reports {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reports
}

func (c *cluster) newMonitor() *problem.Monitor {
	return problem.New(problem.Config{
		Store: c.Store, Usage: c.usage, Proxy: c.proxy, Paths: c.paths, Certificate: c.certificate, GitContacts: &c.gitContacts,
		Failures:     func() []controller.Failure { return c.current().failures },
		Peers:        func() []query.Peer { return c.current().peers },
		StateDiffers: func() map[string]bool { return c.current().stateDiffers },
	})
}

var errSilent = errors.New("the node does not respond")

func (c *cluster) usage(_ context.Context, nodeID string) (report usage.Report, _ error) {
	now := c.current()
	if now.isSilent {
		return report, errSilent
	}
	if nodeID == "n1" {
		report.Host.Disks = []usage.Disk{{Path: "/", Total: 100, Free: 100 - now.diskPercent}}
	}
	return report, nil
}

func (c *cluster) certificate(_ context.Context, n *state.Node) (assignment.Validity, error) {
	now := c.current()
	validity := assignment.Validity{NotBefore: time.Now().Add(-70 * day), NotAfter: time.Now().Add(20 * day)}
	if now.isSilent {
		return validity, errSilent
	}
	if now.isRenewalLate && n.ID == "n2" {
		validity.NotAfter = time.Now().Truncate(day).Add(5 * day)
	}
	return validity, nil
}

func (c *cluster) proxy(_ context.Context, n *state.Node) (ingress.Report, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.isSilent:
		return ingress.Report{}, errSilent
	case n.ID != "n1":
		return ingress.Report{Serving: true}, nil
	case c.proxyError != "":
		return ingress.Report{Problems: []string{c.proxyError}}, nil
	}
	c.totals = c.totals.Plus(c.requests)
	c.totals.Stalled = c.requests.Stalled
	return ingress.Report{Serving: true, Services: map[string]ingress.Traffic{"web": {Routes: map[string]ingress.Outcomes{site: c.totals}}}}, nil
}

// elect replaces the leader, so that everything in its memory is lost.
func (c *cluster) elect() {
	c.stopLeader()
	c.leader = c.newMonitor()
	monitor := c.leader
	messages := notifier.New(notifier.Config{Store: c.Store, Problems: monitor, Transport: c, Log: slog.New(slog.DiscardHandler)})
	quorum := problem.Quorum{
		NodeID: "n1", HasLeader: func() bool { return !c.current().hasNoLeader },
		Term:   func() uint64 { return c.current().term },
		Voters: func(context.Context) map[string]bool { return map[string]bool{"n1": true, "n2": false} },
	}
	watchQuorum := func(ctx context.Context) error { return monitor.WatchQuorum(ctx, quorum) }
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	for _, run := range []controller.Controller{monitor.Run, watchQuorum, messages.Run, messages.WatchQuorum, c.gitContacts.Run} {
		running.Go(func() {
			if err := run(ctx); ctx.Err() == nil {
				c.t.Error(err)
			}
		})
	}
	running.Go(func() { c.askForSources(ctx) })
	c.stopLeader = func() {
		cancel()
		running.Wait()
	}
}

// RoundTrip receives the messages to ops. Other destinations refuse theirs.
func (c *cluster) RoundTrip(r *http.Request) (*http.Response, error) {
	var m notify.Message
	if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
		return nil, err
	}
	if r.Host != "ops" {
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received = append(c.received, m.Data.Problems...)
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

// statuses returns those that the messages have had for a kind, in order.
func (c *cluster) statuses(kind notify.Kind) (list []notify.Status) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.received {
		if p.Kind == kind {
			list = append(list, p.Status)
		}
	}
	return list
}

func (c *cluster) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// gauge returns the value of shoal_problems for a kind.
func (c *cluster) gauge(kind notify.Kind) (sum float64) {
	registry := prometheus.NewPedanticRegistry()
	c.must(registry.Register(c.leader.Collector()))
	families, err := registry.Gather()
	c.must(err)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if m.GetLabel()[0].GetValue() == string(kind) {
				sum += m.GetGauge().GetValue()
			}
		}
	}
	return sum
}

// page renders a page of the dashboard for the holder of rights, from the leader's real handlers.
func (c *cluster) page(rights *access.Rights, path string) string {
	c.t.Helper()
	pipe := listener.NewPipe()
	server := &http.Server{Handler: c.apiFor(rights), ReadHeaderTimeout: time.Minute}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(pipe) }) // it returns when it is closed
	defer serving.Wait()
	defer server.Close()
	apiClient, err := client.New(client.Config{Dial: pipe.Dial})
	c.must(err)
	defer apiClient.Close()

	session := pages.Session{Client: apiClient, Identity: access.Identity{Rights: query.Deref(rights)}}
	w := httptest.NewRecorder()
	pages.New(pages.Config{}).ServeHTTP(w, httptest.NewRequestWithContext(pages.WithSession(c.t.Context(), session), http.MethodGet, path, nil))
	if w.Code != http.StatusOK {
		c.t.Fatalf("%s: status %d: %s", path, w.Code, w.Body)
	}
	return w.Body.String()
}

// get returns the body of a response of the leader.
func (c *cluster) get(path string) string {
	c.t.Helper()
	w := httptest.NewRecorder()
	c.apiFor(nil).ServeHTTP(w, httptest.NewRequestWithContext(c.t.Context(), http.MethodGet, path, nil))
	if w.Code != http.StatusOK {
		c.t.Fatalf("%s: status %d: %s", path, w.Code, w.Body)
	}
	return w.Body.String()
}

func (c *cluster) apiFor(rights *access.Rights) http.Handler {
	scoped := func(context.Context) (*state.View, error) { return rbac.View(c.View(), rights), nil }
	handlers, err := managerapi.New(managerapi.Config{
		Store: c.Store, Linearizable: scoped, Problems: c.leader.List,
		Peers: func() []query.Peer { return nil }, RoleWaits: func(string) string { return "" },
	})
	c.must(err)
	mux := http.NewServeMux()
	for _, r := range handlers.Routes() {
		mux.Handle(r.Method+" "+r.Pattern, r.Handler)
	}
	mux.HandleFunc("/_ping", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Api-Version", api.MaxVersion) })
	mux.Handle("GET "+api.ProblemsPath, wire.HandleJSON(func(_ http.ResponseWriter, r *http.Request) ([]api.Problem, error) {
		return c.leader.List(rights), nil
	}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		bare, err := managerapi.Unversioned(r.WithContext(authz.WithCaller(r.Context(), authz.Caller{Rights: rights})))
		if err != nil {
			c.t.Error(err)
			return
		}
		mux.ServeHTTP(w, bare)
	})
}
