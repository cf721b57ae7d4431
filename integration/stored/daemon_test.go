package stored

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/hashicorp/memberlist"
	"google.golang.org/grpc/test/bufconn"

	"shoal/api"
	"shoal/gossip"
	"shoal/internal/test/tiertest"
	"shoal/node"
	"shoal/node/statedir"
	"shoal/worker/engine/enginetest"
)

var isIsolated = flag.Bool("isolated", false, "this process has no network")

// runIsolated repeats the test in an empty network namespace and without programs, because the state
// names a webhook, a registry and a repository of the lab in which it was recorded.
func runIsolated(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-isolated", "-test.run=^"+t.Name()+"$", "-test.timeout=5m")
	cmd.Env = []string{"TMPDIR=" + t.TempDir()}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	var out bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = &out
	if err := cmd.Start(); err != nil {
		tiertest.Unavailable(t, err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("%v\n%s", err, &out)
	}
}

// TestDaemonsServeTheObjects replaces both daemons together, just after the release has stopped, and then finalizes.
func TestDaemonsServeTheObjects(t *testing.T) {
	if !*isIsolated {
		runIsolated(t)
		return
	}
	Each(t, 1, func(t *testing.T, f Fixture) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(f.StoppedAt))
			c := &cluster{Fixture: f, t: t}
			c.start(Manager, "h1")
			c.start(Worker, "h2")
			time.Sleep(10 * time.Second)
			c.checkNodesAreReady()
			c.checkLevel(api.OldestLevel)
			c.checkResponses()
			c.checkRoutes()
			c.request(http.MethodPost, "/shoal/v1/features", new(json.RawMessage))
			time.Sleep(5 * time.Second)
			c.checkLevel(api.FeatureLevel)
			c.checkResponses()
			c.checkRoutes()
		})
	})
}

// cluster runs daemons on the state directories of a fixture.
type cluster struct {
	Fixture
	t         *testing.T
	listeners sync.Map // *bufconn.Listener by address
}

// link is the node.Network of the daemon that has a TCP address.
type link struct {
	*cluster
	addr string
}

func (l link) Listen(network, addr string) (net.Listener, error) {
	if network == "tcp" {
		addr = l.addr
	}
	listener := bufconn.Listen(1 << 20)
	l.listeners.Store(addr, listener)
	return listener, nil
}

func (c *cluster) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	l, found := c.listeners.Load(addr)
	if !found {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	return l.(*bufconn.Listener).DialContext(ctx)
}

func (link) TuneGossip(cfg *gossip.Config) {
	cfg.Transport = new(memberlist.MockNetwork).NewTransport(cfg.NodeID)
}

func (c *cluster) socket(name string) string { return c.Path("run-"+name, "shoal.sock") }

func (c *cluster) start(name, hostname string) {
	t := c.t
	record, err := statedir.LoadRecord(statedir.Dir(c.Path(name)).Record())
	must(t, err)
	// Without its image, the driver would be replaced so often that its recorded tasks leave the history.
	fake := enginetest.NewFake("web:1", "lab/loopcsi:debian")
	fake.Description.Hostname = hostname
	var daemon sync.WaitGroup
	daemon.Go(func() {
		err := node.Run(t.Context(), node.Config{
			StateDir: c.Path(name), Socket: c.socket(name), Engine: "unix://" + c.Path("no-engine.sock"), WorkerEngine: fake,
			ListenAddr: record.Listen, AdvertiseAddr: record.Advertise, Network: link{c, record.Advertise}, Machine: hostname,
			Log: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})).With("daemon", name),
		})
		if err != nil {
			t.Errorf("the %s: %v", name, err)
		}
	})
	t.Cleanup(func() {
		daemon.Wait()
		time.Sleep(time.Minute) // for connections to time out
	})
}

func (c *cluster) request(method, path string, into any) {
	t := c.t
	t.Helper()
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return c.DialContext(ctx, "unix", c.socket(Manager))
	}
	r, err := http.NewRequestWithContext(t.Context(), method, "http://shoal"+path, nil)
	must(t, err)
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(r)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s: %s %v", method, path, response.Status, body, err)
	}
	must(t, json.Unmarshal(body, into))
}

func (c *cluster) checkNodesAreReady() {
	for name, recorded := range c.Nodes {
		var n swarm.Node
		c.request(http.MethodGet, "/nodes/"+recorded.ID, &n)
		if n.Status.State != swarm.NodeStateReady || n.Description.Engine.EngineVersion != enginetest.NewFake().Description.Engine.EngineVersion {
			c.t.Errorf("the %s has not registered again: %+v, %+v", name, n.Status, n.Description.Engine)
		}
	}
}

func (c *cluster) checkLevel(want int) {
	var features api.Features
	c.request(http.MethodGet, "/shoal/v1/features", &features)
	if features.Level != want {
		c.t.Errorf("the feature level is %d, want %d", features.Level, want)
	}
}

// checkResponses requires all that the release has responded, except for what follows from the fake engines.
func (c *cluster) checkResponses() {
	t := c.t
	ignored := []string{"UpdatedAt", "Index", "Status", "DesiredState", "Description", "Tasks", "Used", "Attachments"}
	switch c.Version {
	case "0.1.0":
		ignored = append(ignored, "Addresses") // its tasks listed an IPv6 address on the IPv4 ingress network
	case "1.0.0":
		ignored = append(ignored, "Routes") // those from Traefik's labels are migrated into the spec
	case "1.2.0":
		ignored = append(ignored, "FailureAction") // a pause that nobody chose is removed
	}
	for _, r := range Responses() {
		if c.Level < r.Level {
			continue
		}
		var response json.RawMessage
		c.request(http.MethodGet, r.Path, &response)
		for _, want := range items(t, c.Read(t, "expected/"+r.File())) {
			if isGenerated := bytes.Contains(want, []byte(`"Name":"shoal-git-blog"`)); isGenerated {
				continue // each version writes its own service for a Git source
			}
			var differences [][]string
			for _, got := range items(t, response) {
				differences = append(differences, Missing(t, got, want, ignored...))
			}
			if closest := slices.MinFunc(differences, func(a, b []string) int { return len(a) - len(b) }); len(closest) > 0 {
				t.Errorf("%s lacks %.80s; in the closest item, %q", r.Path, want, closest)
			}
		}
	}
}

func (c *cluster) checkRoutes() {
	if c.Level < LevelRoutes {
		return
	}
	var routes json.RawMessage
	c.request(http.MethodGet, "/shoal/v1/routes", &routes)
	for _, host := range []string{"site.test", "plain.test", "traefik.test"} {
		if !bytes.Contains(routes, []byte(`"Host":"`+host+`"`)) {
			c.t.Errorf("there is no route for %s in %s", host, routes)
		}
	}
}

// items returns those of a list that is not empty, or else the object itself.
func items(t *testing.T, text []byte) (list []json.RawMessage) {
	t.Helper()
	if !bytes.HasPrefix(text, []byte("[")) {
		return []json.RawMessage{text}
	}
	if err := json.Unmarshal(text, &list); err != nil || len(list) == 0 {
		t.Fatalf("got %s, want a list with items: %v", text, err)
	}
	return list
}
