package dispatcher_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/net/pki"
	"shoal/manager/task/dispatcher"
	"shoal/raftstore/state/statetest"
	"shoal/worker/session"
	"shoal/worker/session/sessiontest"
)

// credential returns a certificate of a cluster with this root.
func credential(t *testing.T, root *pki.Root, nodeID string, role pki.Role) *pki.Credential {
	t.Helper()
	key, csr, err := pki.NewKeyAndCSR()
	if err != nil {
		t.Fatal(err)
	}
	cert, err := root.Sign(csr, pki.Identity{NodeID: nodeID, Role: role, ClusterID: "c1"}, time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	c, err := pki.NewCredential(t.TempDir(), nil, key, cert, root.CertPEM)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// serveTLS runs a dispatcher, which leads, behind real mutual TLS.
func serveTLS(t *testing.T, root *pki.Root, store *statetest.Store) (addr string) {
	t.Helper()
	d, err := dispatcher.New(dispatcher.Config{
		NodeID: "m1", Store: store, Log: testLog(t),
		Identity: func(r *http.Request) (string, string, bool) {
			if r.TLS == nil {
				return "", "", false
			}
			id, err := pki.PeerIdentity(*r.TLS)
			return id.NodeID, string(id.Role), err == nil
		},
		Forward: func(context.Context, dispatcher.Batch) (dispatcher.Answer, error) {
			return dispatcher.Answer{}, context.Canceled
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	run(t, func(ctx context.Context) { _ = d.Serve(ctx) })
	run(t, func(ctx context.Context) { _ = d.Run(ctx) })
	run(t, func(ctx context.Context) {
		config := pki.ServerTLS(pki.Server{Credential: credential(t, root, "m1", pki.RoleManager), Protocols: []string{assignment.Protocol}})
		sessiontest.Serve(ctx, tls.NewListener(listener, config), d)
	})
	return listener.Addr().String()
}

// run runs f until the test ends and waits for it.
func run(t *testing.T, f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); f(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
}

func TestSessionOverMutualTLS(t *testing.T) {
	root, err := pki.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	service, revision := statetest.Service("web", 1)
	store := statetest.New(service, revision, statetest.Node("n1", unheard), task("a", "n1"))
	addr := serveTLS(t, root, store)
	worker := credential(t, root, "n1", pki.RoleWorker)
	lines := make(chan assignment.Down, 10)
	s, err := session.New(session.Config{
		NodeID: "n1", Boot: "b1", Addr: ":2377", Log: testLog(t), Capabilities: assignment.Capabilities(),
		Managers: func() []assignment.Manager { return []assignment.Manager{{NodeID: "m1", Addr: addr}} },
		TLS: func() (*tls.Config, error) {
			return pki.ClientTLS(pki.Client{Credential: worker, Protocols: []string{assignment.Protocol}, Roles: []pki.Role{pki.RoleManager}}), nil
		},
		Describe: func(context.Context) (swarm.NodeDescription, error) { return swarm.NodeDescription{}, nil },
		Held:     func() (uint64, []string) { return 0, nil },
		Apply:    func(d assignment.Down) error { lines <- d; return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	run(t, func(ctx context.Context) { _ = s.Run(ctx) })
	if first := <-lines; !first.Full || len(first.Tasks) != 1 || first.Tasks[0].ID != "a" {
		t.Errorf("first line %+v", first)
	}
	changed := store.Changed()
	s.Report("a", taskstate.Status{State: taskstate.Running})
	<-changed
	if got := store.View().Task("a").Status.State; got != taskstate.Running {
		t.Errorf("task a is %v", got)
	}
	store.Put(task("b", "n1"))
	next := <-lines
	for len(next.Tasks) == 0 { // lines that only say how far the state is
		next = <-lines
	}
	if next.Tasks[0].ID != "b" {
		t.Errorf("next line %+v", next)
	}
}

func TestSessionRefusesWhoeverMayNotHaveOne(t *testing.T) {
	root, err := pki.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	addr := serveTLS(t, root, statetest.New(statetest.Node("n1", unheard)))
	hello := `{"hello":{"version":1,"boot":"b","description":{},"index":0,"capabilities":["builds"]}}` + "\n"
	tests := []struct {
		name, node, body string
		role             pki.Role
		status           int
		says             string
	}{
		{"a user", "n1", hello, pki.RoleClient, 403, "node certificate"},
		{"a stranger", "n7", hello, pki.RoleWorker, 403, "node n7 was removed"},
		{"no hello", "n1", "{}\n", pki.RoleWorker, 400, "not a hello"},
		{"nothing", "n1", "", pki.RoleWorker, 400, "no hello"},
		{"a worker before 1.2.0", "n1", strings.Replace(hello, "builds", "routes", 1), pki.RoleWorker, 409, "too old for this cluster: upgrade it"},
		{"nonsense", "n1", "hello?\n", pki.RoleWorker, 400, "hello"},
		{"no boot", "n1", strings.Replace(hello, `"b"`, `""`, 1), pki.RoleWorker, 400, "boot"},
		{"later version", "n1", strings.Replace(hello, ":1,", ":9,", 1), pki.RoleWorker, 400, "version 9"},
		{"unknown state", "n1", `{"statuses":[{"status":{"state":"flying"}}]}` + "\n", pki.RoleWorker, 400, "flying"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			config := pki.ClientTLS(pki.Client{Credential: credential(t, root, tt.node, tt.role), Protocols: []string{assignment.Protocol}})
			conn, err := tls.Dial("tcp", addr, config)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			io.WriteString(conn, tt.body)
			conn.CloseWrite()
			var down assignment.Down
			err = json.NewDecoder(conn).Decode(&down)
			if got := down.Refused; got == nil || got.Status != tt.status || !strings.Contains(got.Text, tt.says) {
				t.Errorf("refusal %+v (%v), want %d with %q", got, err, tt.status, tt.says)
			}
		})
	}
}
