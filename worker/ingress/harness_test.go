package ingress

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

func TestMain(m *testing.M) {
	isHelper, _ := RunHelper(os.Args[1:])
	if !isHelper {
		m.Run()
	}
}

// node is a host whose daemon can be restarted. Its proxies are real processes on loopback.
type node struct {
	*Supervisor
	t        *testing.T
	config   Config
	state    assignment.Known
	registry *prometheus.Registry
	applied  atomic.Uint64
	release  chan struct{} // ends the requests for /slow
	stop     func()
}

func listen(t *testing.T, port uint16) (net.Listener, uint16) {
	t.Helper()
	l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l, uint16(l.Addr().(*net.TCPAddr).Port)
}

func freePort(t *testing.T) uint16 {
	t.Helper()
	l, port := listen(t, 0)
	l.Close()
	return port
}

func newNode(t *testing.T) *node {
	t.Helper()
	n := &node{t: t, release: make(chan struct{})}
	n.config = Config{
		StateDir: t.TempDir(), RunDir: filepath.Join(t.TempDir(), strings.Repeat("long", 30)),
		Applied: n.applied.Store, Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
	l, port := listen(t, 0)
	go http.Serve(l, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/slow" {
			<-n.release
		}
	}))
	routes := []ingress.Route{{Host: ingress.AnyHost, Port: port, TLS: ingress.TLSOff}}
	n.state.Services = map[string]assignment.Service{"s": {ID: "s", Name: "web", Routes: routes}}
	n.state.Ingress = assignment.Ingress{Enabled: true, Settings: ingress.Settings{HTTPPort: freePort(t), HTTPSPort: freePort(t)}}
	n.setServing(true)
	t.Cleanup(func() {
		n.stop()
		n.Remove()
	})
	return n
}

func (n *node) setServing(serving bool) {
	mesh := []netip.Addr{netip.IPv6Loopback(), netip.MustParseAddr("127.0.0.1")}
	n.state.Endpoints = map[string]assignment.Endpoint{"t": {ID: "t", ServiceID: "s", Mesh: mesh, Serving: serving}}
}

// boot starts a daemon of a version, and waits for a proxy of that version.
func (n *node) boot(version string, tune ...func(*Supervisor)) {
	n.t.Helper()
	n.registry = prometheus.NewPedanticRegistry()
	n.config.Registerer = n.registry
	s, err := New(n.config)
	if err != nil {
		n.t.Fatal(err)
	}
	n.Supervisor, s.host, s.program = s, "127.0.0.1", version
	for _, f := range tune {
		f(s)
	}
	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	n.stop = func() {
		cancel()
		running.Wait()
	}
	n.apply()
	n.await("the proxy serves", func() bool { return strings.Contains(procFile(n.pid(), "cmdline"), `"`+version+`"`) })
}

func (n *node) apply() {
	n.t.Helper()
	index := n.applied.Load() + 1
	n.Set(n.state)
	n.Acknowledge(index)
	n.await("the state is acknowledged", func() bool { return n.applied.Load() == index })
}

func (n *node) await(what string, done func() bool) {
	n.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !done(); <-time.After(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			log, _ := os.ReadFile(filepath.Join(n.config.StateDir, processLog))
			n.t.Fatalf("timed out until %s: %+v\n%s", what, n.Report(), log)
		}
	}
}

func (n *node) awaitExit(pid int) {
	n.t.Helper()
	n.await("the process exits", func() bool { return procFile(pid, "status") == "" })
}

func (n *node) pid() int {
	if p := n.currentStatus().process; p != nil {
		return p.handle.Pid
	}
	return 0
}

func (n *node) signal(signal os.Signal) { n.currentStatus().process.handle.Signal(signal) }

func procFile(pid int, name string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	return string(text)
}

func (n *node) url(path string) string {
	return fmt.Sprint("http://127.0.0.1:", n.state.Ingress.Settings.HTTPPort, path)
}

// post returns the status or the error. Clients do not retry this method.
func post(transport *http.Transport, url, host string) string {
	request, _ := http.NewRequest(http.MethodPost, url, strings.NewReader("body"))
	request.Host = host
	response, err := (&http.Client{Transport: transport, Timeout: 30 * time.Second}).Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	return response.Status
}

// begin sends a request on a new connection.
func (n *node) begin(path string) (expect func(status string)) {
	result, url := make(chan string, 1), n.url(path)
	go func() { result <- post(&http.Transport{DisableKeepAlives: true}, url, "") }()
	return func(status string) {
		n.t.Helper()
		got := <-result
		if !strings.HasPrefix(got, status) {
			n.t.Fatalf("%s: got %s, want %s", url, got, status)
		}
	}
}

func (n *node) expect(status string) {
	n.t.Helper()
	n.begin("/")(status)
}

func (n *node) metric(name string) float64 {
	n.t.Helper()
	families, err := n.registry.Gather()
	for _, f := range families {
		if f.GetName() == "shoal_ingress_"+name && err == nil {
			return f.Metric[0].GetGauge().GetValue() + f.Metric[0].GetCounter().GetValue()
		}
	}
	n.t.Fatalf("no metric %s: %v", name, err)
	return 0
}
