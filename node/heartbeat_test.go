package node

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"shoal/core/assignment"
	"shoal/internal/net/pki"
	"shoal/manager/task/dispatcher"
	"shoal/node/listener"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
	"shoal/worker/session"
)

// envCrowd, for the process that plays the workers: where the managers are.
const envCrowd = "SHOAL_BENCH_CROWD"

// BenchmarkHeartbeats is what workers cost the managers that have nothing to do: CPU
// time of this process, in which one manager has the sessions and another one leads.
// The workers are another process. Between them is all that there is in a cluster:
// the node's listener, TLS, HTTP/2 and sockets, though on the loopback.
func BenchmarkHeartbeats(b *testing.B) {
	workers := 2000 // SHOAL_BENCH_WORKERS=10000 wants 3 GB and 20,000 files
	if n, err := strconv.Atoi(os.Getenv("SHOAL_BENCH_WORKERS")); err == nil {
		workers = n
	}
	h := newHall(b)
	store := statetest.New()
	var nodes []state.Change
	for i := range workers {
		// Without an address it is nobody's peer: the first lines stay short.
		nodes = append(nodes, state.Put(statetest.Node(workerName(i), func(n *state.Node) { n.Status.Addr = "" })))
	}
	store.Apply(nodes...)
	manage(b, h, store)
	startCrowd(b, h, workers)
	runtime.GC()
	const window = 10 * time.Second // several heartbeats of each
	for b.Loop() {
		before := cpuTime(b)
		time.Sleep(window) //nolint:forbidigo // a benchmark of what time costs
		used := float64(cpuTime(b)-before) / window.Seconds() / float64(workers)
		b.ReportMetric(used, "cpu-ns/worker/s")
		b.ReportMetric(used*10_000/float64(time.Second)*100, "%core/10000")
	}
	for n := range store.View().Nodes() {
		if n.Status.State != swarm.NodeStateReady {
			b.Fatalf("node %s is %s", n.ID, n.Status.State)
		}
	}
}

func workerName(i int) string { return fmt.Sprintf("worker%05d", i) }

func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// manage has one manager serve sessions behind the listener and another one lead.
func manage(t testing.TB, h *hall, store *statetest.Store) {
	t.Helper()
	var leader *dispatcher.Dispatcher
	config := dispatcher.Config{
		Store: store, Log: slog.New(slog.DiscardHandler),
		Identity: func(r *http.Request) (string, string, bool) {
			peer, err := pki.PeerIdentity(*r.TLS)
			return peer.NodeID, string(peer.Role), err == nil
		},
		Forward: func(ctx context.Context, batch dispatcher.Batch) (answer dispatcher.Answer, err error) {
			text, err := json.Marshal(batch)
			if err != nil {
				return answer, err
			}
			var arrived dispatcher.Batch
			if err := json.Unmarshal(text, &arrived); err != nil {
				return answer, err
			}
			return leader.Report(ctx, arrived)
		},
	}
	var follower *dispatcher.Dispatcher
	for id, d := range map[string]**dispatcher.Dispatcher{"leader": &leader, "follower": &follower} {
		config.NodeID = id
		var err error
		if *d, err = dispatcher.New(config); err != nil {
			t.Fatal(err)
		}
	}
	run(t, leader.Run)
	run(t, follower.Serve)
	run(t, func(ctx context.Context) error {
		return listener.ServeSessions(ctx, h.doors.Door(listener.ProtocolSession), follower)
	})
}

// startCrowd starts the process of the workers, and returns when all have a session.
func startCrowd(b *testing.B, h *hall, workers int) {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), os.Args[0], "-test.run=^TestCrowd$", "-test.timeout=1h")
	cmd.Env = append(os.Environ(), envCrowd+"="+h.doors.Door(listener.ProtocolRPC).Addr().String())
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		b.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		in.Close()
		_ = cmd.Wait() // what it says of its end does not matter
	})
	if err := json.NewEncoder(in).Encode(crowd{Workers: workers, CertPEM: h.root.CertPEM, KeyPEM: h.root.KeyPEM}); err != nil {
		b.Fatal(err)
	}
	if text, err := bufio.NewReader(out).ReadString('\n'); err != nil || strings.TrimSpace(text) != "open" {
		b.Fatalf("workers: %q, %v", text, err)
	}
}

// crowd is what the process of the workers is told.
type crowd struct {
	Workers         int
	CertPEM, KeyPEM []byte
}

// TestCrowd is the process of the workers in BenchmarkHeartbeats.
func TestCrowd(t *testing.T) {
	addr := os.Getenv(envCrowd)
	if addr == "" {
		t.Skip("it is a part of BenchmarkHeartbeats")
	}
	var c crowd
	if err := json.NewDecoder(os.Stdin).Decode(&c); err != nil {
		t.Fatal(err)
	}
	root, err := pki.ParseRoot(c.CertPEM, c.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	h := &hall{t: t, root: root}
	ctx, cancel := context.WithCancel(t.Context())
	g, ctx := errgroup.WithContext(ctx)
	open, turns := make(chan struct{}, c.Workers), make(chan struct{}, 20) // fewer than strangers may be
	for i := range c.Workers {
		turns <- struct{}{}
		first := atomic.Bool{}
		s := h.worker(workerName(i), addr, func(c *session.Config) {
			c.OnSession = func(yes bool) {
				if yes && first.CompareAndSwap(false, true) {
					<-turns
					open <- struct{}{}
				}
			}
		})
		g.Go(func() error { return s.Run(ctx) })
	}
	for range c.Workers {
		<-open
	}
	fmt.Println("open")
	_, _ = io.Copy(io.Discard, os.Stdin) // until the benchmark is over
	cancel()
	_ = g.Wait()
}

// worker returns the session of a worker that runs nothing.
func (h *hall) worker(name, addr string, change func(*session.Config)) *session.Session {
	credential := h.credential(name, pki.RoleWorker)
	var s *session.Session
	config := session.Config{
		NodeID: name, Boot: "boot", Addr: ":2377", Log: slog.New(slog.DiscardHandler), Capabilities: assignment.Capabilities(),
		Managers: func() []assignment.Manager { return []assignment.Manager{{NodeID: "follower", Addr: addr}} },
		TLS: func() (*tls.Config, error) {
			return pki.ClientTLS(pki.Client{Credential: credential, Protocols: []string{listener.ProtocolSession}, Roles: []pki.Role{pki.RoleManager}}), nil
		},
		Describe: func(context.Context) (swarm.NodeDescription, error) {
			return swarm.NodeDescription{Hostname: name}, nil
		},
		Held: func() (uint64, []string) { return 0, nil },
		Apply: func(d assignment.Down) error {
			s.Applied(d.Index) // as one whose networks are in order
			return nil
		},
	}
	change(&config)
	var err error
	if s, err = session.New(config); err != nil {
		h.t.Fatal(err)
	}
	return s
}
