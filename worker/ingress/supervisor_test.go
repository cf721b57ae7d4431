package ingress

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/internal/test/tiertest"
	"shoal/overlay/floating"
)

func TestProcessIsUnprivileged(t *testing.T) {
	tiertest.NeedsRoot(t, "start the proxy as another user")
	n := newNode(t)
	n.state.Ingress.Settings.AccessLog = true
	n.boot("v1")
	n.begin("/logged")("200")
	status := strings.Join(strings.Fields(procFile(n.pid(), "status")), " ")
	ids := strings.Repeat(" 65534", 4)
	for _, want := range []string{"Uid:" + ids, "Gid:" + ids, "Groups: NS", "CapPrm: 0000000000000000"} {
		if !strings.Contains(status, want) {
			t.Errorf("no %q in %s", want, status)
		}
	}
	if procFile(n.pid(), "environ") != "" {
		t.Error("the process has an environment")
	}
	info, err := os.Stat(fmt.Sprintf("/proc/%d/mem", n.pid()))
	if err != nil || info.Sys().(*syscall.Stat_t).Uid != 0 {
		t.Errorf("the process is dumpable: %v", err)
	}
	n.await("the request is logged", func() bool {
		text, _ := os.ReadFile(filepath.Join(n.config.StateDir, accessLog))
		return strings.Contains(string(text), "/logged")
	})
}

func TestRestartsAndUpgradesLoseNoRequest(t *testing.T) {
	n := newNode(t)
	n.boot("v1")
	first, url := n.pid(), n.url("/")
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for i := range 4 {
		clients.Go(func() {
			transport := &http.Transport{DisableKeepAlives: i == 0}
			for ctx.Err() == nil {
				got := post(transport, url, "")
				if got != "200 OK" {
					t.Error(got)
					return
				}
			}
		})
	}
	n.stop()
	n.expect("200")
	n.boot("v1")
	if n.pid() != first {
		t.Error("a restart replaced the process")
	}
	for _, version := range []string{"v2", "v3", "v1"} {
		n.stop()
		n.boot(version)
	}
	last, port := n.pid(), n.state.Ingress.Settings.HTTPSPort
	n.state.Ingress.Settings.HTTPSPort = freePort(t)
	n.apply()
	n.awaitExit(first)
	n.awaitExit(last)
	listen(t, port)
	if got := n.metric("process_failures_total"); got != 0 {
		t.Errorf("%v failures", got)
	}
}

func TestDrainingProcessGetsTables(t *testing.T) {
	n := newNode(t)
	n.boot("v1")
	old, slow := n.pid(), n.begin("/slow")
	n.await("the request arrives", func() bool { return n.metric("requests_in_flight") == 1 })
	for range 2 {
		n.stop()
		n.boot("v2")
	}
	got := n.AddTraffic([]usage.Traffic{{ServiceID: "s", Open: 2, Idle: time.Hour}, {ServiceID: "other", Idle: time.Hour}})
	if got[0].Open != 3 || got[0].Idle != 0 || got[1].Idle != time.Hour {
		t.Errorf("traffic: %+v", got)
	}
	n.expect("200")
	n.state.Endpoints = nil
	n.apply()
	slow("50")
	close(n.release)
	n.awaitExit(old)
	n.await("both processes are counted", func() bool { return n.metric("requests_total") == 2 && n.metric("requests_in_flight") == 0 })
	if got := n.Requests(); len(got) != 1 || got[0].Total.Requests != 2 || got[0].Total.Failures != 0 {
		t.Errorf("requests: %+v", got)
	}
}

func TestConnectionsQueueAfterCrash(t *testing.T) {
	n := newNode(t)
	n.boot("v1")
	n.stop()
	n.boot("v1") // this daemon got the sockets from the process
	pid := n.pid()
	n.signal(syscall.SIGKILL)
	n.awaitExit(pid)
	n.expect("200")
	if got := n.metric("process_failures_total"); got != 1 {
		t.Errorf("%v failures, want 1", got)
	}
}

func TestFrozenProcessIsReplaced(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	n.boot("v1", func(s *Supervisor) { s.timeout = 2 * slowResponse })
	pid, began := n.pid(), time.Now()
	n.signal(syscall.SIGSTOP)
	n.await("it is frozen", func() bool { return strings.Contains(procFile(pid, "status"), "(stopped)") })
	n.state.Ingress.Thumbprint = "new"
	n.apply()
	if waited := time.Since(began); waited < slowResponse/2 || n.pid() != pid {
		t.Errorf("acknowledged after %s, want %s", waited, slowResponse)
	}
	n.await("it is reported", func() bool { return !n.eligible() && n.metric("up") == 0 })
	n.expect("200")
	n.awaitExit(pid)
}

func TestPortInUseIsRetried(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	other, port := listen(t, n.state.Ingress.Settings.HTTPSPort)
	n.boot("v1")
	n.expect("200")
	if got := n.Report().Problems; len(got) != 1 || !strings.HasPrefix(got[0], fmt.Sprintf("port %d is in use", port)) || n.eligible() {
		t.Errorf("problems %q, eligible %v", got, n.eligible())
	}
	other.Close()
	n.await("both ports are served", func() bool { return n.eligible() && len(n.Report().Problems) == 0 })
}

func TestProcessStops(t *testing.T) {
	for name, end := range map[string]func(*node){
		"no routes":       func(n *node) { n.state = assignment.Known{}; n.apply() },
		"leave":           func(n *node) { n.stop(); n.Remove() },
		"package removal": func(n *node) { n.stop(); os.RemoveAll(n.config.RunDir) },
		"state removal":   func(n *node) { n.stop(); os.RemoveAll(n.config.StateDir) },
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.boot("v1")
			pid, port := n.pid(), n.state.Ingress.Settings.HTTPPort
			end(n)
			n.awaitExit(pid)
			listen(t, port)
		})
	}
}

func TestWakeIsRepeated(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	var calls atomic.Int32
	n.config.Wake = func(_ context.Context, id string) error {
		if id == "s" {
			calls.Add(1)
		}
		return errors.New("no leader")
	}
	service := n.state.Services["s"]
	service.Wake = true
	n.state.Services["s"] = service
	n.setServing(false)
	n.boot("v1")
	held := n.begin("/")
	n.await("the leader is asked again", func() bool { return calls.Load() >= 2 })
	n.setServing(true)
	n.apply()
	held("200")
}

func TestDashboardHostsReachNoService(t *testing.T) {
	n := newNode(t)
	n.config.DashboardHosts = []string{"UI.example.test", "other.example.test"}
	service := n.state.Services["s"]
	service.Routes = append(service.Routes, ingress.Route{Host: "ui.example.test", Port: service.Routes[0].Port, TLS: ingress.TLSOff})
	n.state.Services["s"] = service
	n.boot("v1")
	n.expect("200")
	for _, host := range n.config.DashboardHosts {
		got := post(&http.Transport{}, n.url("/"), host)
		if got != "404 Not Found" {
			t.Errorf("%s: %s", host, got)
		}
	}
	if got := n.Report().Problems; len(got) != 1 || !strings.HasPrefix(got[0], "route ui.example.test of service web") {
		t.Errorf("problems: %q", got)
	}
}

func TestFloatingAddressSurvivesOnlyRestarts(t *testing.T) {
	n := newNode(t)
	var released []netip.Addr
	fake := func(s *Supervisor) {
		s.address.remove = func(a netip.Addr) error { released = append(released, a); return nil }
		s.address.run = func(ctx context.Context, c floating.Config) error {
			c.OnChange(c.Eligible(), nil)
			<-ctx.Done()
			return ctx.Err()
		}
	}
	first, second := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	n.state.Ingress.Settings.FloatingAddr = first
	n.boot("v1", fake)
	n.stop()
	n.boot("v2", fake)
	n.await("it is eligible from the start", func() bool { return n.Report().Floating })
	n.state.Ingress.Settings.FloatingAddr, n.state.Ingress.Draining = second, true
	n.apply()
	n.await("a draining node is not eligible", func() bool { return !n.eligible() && !n.Report().Floating })
	n.stop()
	n.Remove()
	if !slices.Equal(released, []netip.Addr{first, second}) {
		t.Errorf("released %v", released)
	}
}

func TestIsolatedNodeGivesUpTheFloatingAddress(t *testing.T) {
	n := newNode(t)
	var hasSession, hasPath atomic.Bool
	n.config.HasSession = hasSession.Load
	n.config.ReachesAny = func(map[string]bool) bool { return hasPath.Load() }
	reachable := n.state.Endpoints
	// The kernel opens no TCP connection to a multicast address.
	unreachable := map[string]assignment.Endpoint{
		"u": {ID: "u", ServiceID: "s", NodeID: "other", Mesh: []netip.Addr{netip.MustParseAddr("224.0.0.1")}, Serving: true},
	}
	n.boot("v1")
	for _, step := range []struct {
		hasSession, hasPath bool
		endpoints           map[string]assignment.Endpoint
		status              string
	}{
		{false, true, unreachable, "503"},
		{false, false, reachable, "200"},
		{true, false, unreachable, "503"},
		{true, true, unreachable, "200"}, // the tasks are at fault, so another node would do no better
	} {
		hasSession.Store(step.hasSession)
		hasPath.Store(step.hasPath)
		n.state.Endpoints = step.endpoints
		n.apply()
		n.await("the eligibility matches "+step.status, func() bool { return n.eligible() == (step.status == "200") })
		n.begin(ingress.HealthPath)(step.status)
	}
}

func TestTableFollowsTheTrafficPolicy(t *testing.T) {
	mesh := []netip.Addr{netip.MustParseAddr("10.252.1.2")}
	for policy, want := range map[api.TrafficPolicy]string{
		"": "true 0,true 0,", api.TrafficPreferNode: "true -2,true 0,", api.TrafficLocal: "true 0,false 0,",
	} {
		k := assignment.Known{}.With(assignment.Fabric{
			Services: []assignment.Service{{ID: "s", Routes: []ingress.Route{{}}, Traffic: policy}},
			Endpoints: []assignment.Endpoint{
				{ID: "1", ServiceID: "s", NodeID: "here", Mesh: mesh, Serving: true}, {ID: "2", ServiceID: "s", NodeID: "there", Mesh: mesh, Serving: true},
			},
		})
		var got strings.Builder
		for _, task := range buildTable(k, "here", nil).Services[0].Tasks {
			fmt.Fprintf(&got, "%t %d,", task.Serving, task.Distance)
		}
		if got.String() != want {
			t.Errorf("policy %q: got %s, want %s", policy, &got, want)
		}
	}
}

func TestALeavingServiceComesFirstInTheTable(t *testing.T) {
	routes := []ingress.Route{{Host: "shop.test"}}
	k := assignment.Known{}.With(assignment.Fabric{Services: []assignment.Service{{ID: "a", Routes: routes}, {ID: "b", Routes: routes, Leaving: true}}})
	if first := buildTable(k, "here", nil).Services[0].ID; first != "b" {
		t.Errorf("service %s gets the requests", first)
	}
}

func TestUnrelatedChangesKeepTheTable(t *testing.T) {
	s := &Supervisor{cfg: Config{NodeID: "n"}}
	k := assignment.Known{Ingress: assignment.Ingress{Enabled: true}}.With(assignment.Fabric{
		Peers: []assignment.Peer{{NodeID: "n", Mesh: []netip.Prefix{netip.MustParsePrefix("10.252.1.0/24")}}},
	})
	for i := range 40 {
		service := assignment.Service{ID: fmt.Sprint(i % 5), Routes: []ingress.Route{{}}}
		task := assignment.Endpoint{ID: fmt.Sprint(i), ServiceID: service.ID, Mesh: []netip.Addr{netip.MustParseAddr("10.252.1.2")}}
		k = k.With(assignment.Fabric{Services: []assignment.Service{service}, Endpoints: []assignment.Endpoint{task}})
	}
	s.setTable(k)
	before := s.table
	s.setTable(k.With(assignment.Fabric{Services: []assignment.Service{{ID: "db"}}}))
	if s.table != before || before.Source.String() != "10.252.1.254" {
		t.Errorf("got %+v, then %+v", before, s.table)
	}
}

func TestLogIsBounded(t *testing.T) {
	path := filepath.Join(t.TempDir(), accessLog)
	log, err := openLog(path, 4)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 5 {
		fmt.Fprintln(log, i)
	}
	current, _ := os.ReadFile(path)
	previous, _ := os.ReadFile(path + ".1")
	if string(previous) != "2\n3\n" || string(current) != "4\n" {
		t.Errorf("got %q and %q", previous, current)
	}
}
