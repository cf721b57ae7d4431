package sshcluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/cli/connect/stdiomux"
)

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "ssh" {
		os.Exit(fakeSSH(os.Getenv("PATH"), os.Args[1:])) //nolint:forbidigo // this process stands for ssh
	}
	m.Run()
}

// fakeSSH reaches the socket in dir that has the name of the host.
func fakeSSH(dir string, args []string) (code int) {
	if slices.Contains(args, "-G") {
		if slices.Contains(args, "proxied") {
			fmt.Println("proxyjump bastion")
		}
		return 0
	}
	host, program := args[len(args)-2], strings.Fields(args[len(args)-1])[0]
	log, _ := os.OpenFile(filepath.Join(dir, "logins"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	fmt.Fprint(log, host, " ")
	switch {
	case host == "refusing" || host == "proxied":
		fmt.Fprintln(os.Stderr, "Connection refused")
		return 255
	case host == "cloud":
		fmt.Println("Please login as ubuntu")
		io.Copy(io.Discard, os.Stdin)
	case program == "docker" || host == "restricted":
		conn, _ := net.Dial("unix", filepath.Join(dir, host))
		go io.Copy(conn, os.Stdin)
		io.Copy(os.Stdout, conn)
	case host == "older":
		return 1
	default:
		stdiomux.Serve(context.Background(), os.Stdin, os.Stdout, filepath.Join(dir, host))
	}
	return 0
}

type site struct {
	t      *testing.T
	dir    string
	writes atomic.Int32
}

func newSite(t *testing.T) *site {
	s := &site{t: t, dir: t.TempDir()}
	self, _ := os.Executable()
	if err := os.Symlink(self, filepath.Join(s.dir, "ssh")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", s.dir)
	return s
}

var manager = api.Version{ClusterID: "ours", Role: swarm.NodeRoleManager}

// daemon responds with its host's name. It dies at /crash/HOST, and loses its leader at /isolate/HOST.
func (s *site) daemon(host string, version api.Version) {
	listener, err := net.Listen("unix", filepath.Join(s.dir, host))
	if err != nil {
		s.t.Fatal(err)
	}
	var server http.Server
	var isIsolated atomic.Bool
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			s.writes.Add(1)
		}
		switch {
		case r.URL.Path == api.VersionPath:
			json.NewEncoder(w).Encode(version)
		case r.URL.Path == "/isolate/"+host || isIsolated.Load():
			isIsolated.Store(true)
			http.Error(w, "no leader", http.StatusInternalServerError)
		case r.URL.Path == "/nodes":
			fmt.Fprint(w, "[]")
		case r.URL.Path == "/crash/"+host:
			server.Close()
		case r.URL.Path == "/error":
			http.Error(w, "ordinary error", http.StatusServiceUnavailable)
		default:
			fmt.Fprint(w, host)
		}
	})
	go server.Serve(listener)
	s.t.Cleanup(func() { server.Close() })
}

func (s *site) transport(hosts ...string) *Transport {
	config := Config{ClusterID: "ours", Node: "ssh://" + hosts[0]}
	for _, host := range hosts {
		config.Managers = append(config.Managers, "ssh://"+host)
	}
	transport, err := New(config)
	if err != nil {
		s.t.Fatal(err)
	}
	transport.config.HeadStart = time.Hour // a busy machine must not change the choice
	s.t.Cleanup(transport.Close)
	return transport
}

// expect checks the body of a response, or the error.
func (s *site) expect(ctx context.Context, transport *Transport, request string, wants ...string) {
	s.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, _ := http.NewRequestWithContext(ctx, method, "http://shoal"+path, nil)
	resp, err := transport.RoundTrip(r)
	got := fmt.Sprint("error: ", err)
	if err == nil {
		body, _ := io.ReadAll(resp.Body)
		got = "response: " + string(body)
	}
	for _, want := range wants {
		if !strings.Contains(got, want) {
			s.t.Errorf("%s: %q lacks %q", request, got, want)
		}
	}
}

func (s *site) expectLogins(want string) {
	s.t.Helper()
	if got, _ := os.ReadFile(filepath.Join(s.dir, "logins")); strings.TrimSpace(string(got)) != want {
		s.t.Errorf("logins: %q, want %q", got, want)
	}
}

func TestRequestsShareOneLogin(t *testing.T) {
	s := newSite(t)
	s.daemon("h1", manager)
	s.daemon("h2", manager)
	transport := s.transport("h1", "h2")
	var requests sync.WaitGroup
	for range 40 {
		requests.Go(func() { s.expect(t.Context(), transport, "GET /", "response: h1") })
	}
	requests.Wait()
	s.expect(t.Context(), transport, "GET /error", "response: ordinary error")
	s.expect(t.Context(), transport, "POST /", "response: h1")
	s.expectLogins("h1")
}

func TestOnlyReadsAreRepeated(t *testing.T) {
	for request, want := range map[string]string{
		"GET /crash/h1":    "response: h2",
		"GET /isolate/h1":  "response: h2",
		"POST /crash/h1":   "may have been applied",
		"POST /isolate/h1": "response: no leader",
	} {
		s := newSite(t)
		s.daemon("h1", manager)
		s.daemon("h2", manager)
		transport := s.transport("h1", "h2")
		s.expect(t.Context(), transport, request, want)
		if writes := int(s.writes.Load()); writes != strings.Count(request, "POST") {
			t.Errorf("%s: the managers received %d writes", request, writes)
		}
		s.expect(t.Context(), transport, "POST /", "response: h2")
		s.expectLogins("h1 h2")
	}
}

func TestErrorNamesEachHost(t *testing.T) {
	s := newSite(t)
	s.daemon("reused", api.Version{ClusterID: "theirs", Role: swarm.NodeRoleManager})
	s.daemon("demoted", api.Version{ClusterID: "ours", Role: swarm.NodeRoleWorker})
	s.expect(t.Context(), s.transport("refusing", "stopped", "reused", "demoted", "cloud"), "POST /", "Please login as ubuntu",
		"ssh://refusing: Connection refused", "ssh://stopped: the shoal daemon is not running",
		"ssh://reused: the host now belongs to another cluster", "ssh://demoted: the host is not a manager")
	if s.writes.Load() > 0 {
		t.Error("an unusable host received the write")
	}
	s.expect(t.Context(), s.transport("demoted"), "POST /", "response: demoted")
}

func TestRetriesDoNotLogInAgain(t *testing.T) {
	s := newSite(t)
	transport := s.transport("h1", "refusing")
	for range 3 {
		s.expect(t.Context(), transport, "GET /", "not running", "Connection refused")
	}
	s.daemon("h1", manager)
	s.expect(t.Context(), transport, "GET /", "response: h1")
	s.expectLogins("h1 refusing")
}

func TestNodeRequestsNeverFailOver(t *testing.T) {
	s := newSite(t)
	s.daemon("h2", manager)
	transport := s.transport("h1", "h2")
	s.expect(t.Context(), transport, "GET /", "response: h2")
	s.expect(ForNode(t.Context()), transport, "POST /swarm/leave", "ssh://h1: the shoal daemon is not running", "--host")
	s.daemon("h1", api.Version{State: swarm.LocalNodeStateLocked})
	s.expect(ForNode(t.Context()), transport, "POST /swarm/unlock", "response: h1")
}

func TestLostNodeThatIsNoLongerAManager(t *testing.T) {
	s := newSite(t)
	transport, err := New(Config{Node: "ssh://h1", Managers: []string{"ssh://h2"}})
	if err != nil {
		t.Fatal(err)
	}
	defer transport.Close()
	s.expect(ForNode(t.Context()), transport, "GET /", "ssh://h1: the shoal daemon is not running", "--host")
}

func TestFailedLoginThroughAJumpHost(t *testing.T) {
	s := newSite(t)
	s.expect(t.Context(), s.transport("me@proxied"), "GET /", "run: ssh -S none -l me -- proxied true")
}

func TestHostsWithoutMultiplexing(t *testing.T) {
	s := newSite(t)
	for _, host := range []string{"older", "restricted"} {
		s.daemon(host, manager)
		s.expect(t.Context(), s.transport(host), "POST /", "response: "+host)
	}
}
