package node

import (
	"context"
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/assignment"
	"shoal/internal/pki"
	"shoal/internal/taskstate"
	"shoal/node/listener"
	"shoal/raftstore/state/statetest"
	"shoal/worker/session"
)

// Workers and managers of all versions have sessions with each other, and are told
// the same if they are refused.
func TestSessionsWithAndWithoutHTTP(t *testing.T) {
	both, old := []string{listener.ProtocolSession, listener.ProtocolRPC}, []string{listener.ProtocolRPC}
	for _, c := range []struct {
		name            string
		worker, manager []string
		want            string
	}{
		{"both new", both, both, listener.ProtocolSession},
		{"an older worker", old, both, listener.ProtocolRPC},
		{"an older manager", both, old, listener.ProtocolRPC},
	} {
		t.Run(c.name, func(t *testing.T) {
			service, revision := statetest.Service("web", 1)
			store := statetest.New(service, revision, statetest.Node("w1"), statetest.Task("a", "web", 1, "w1", statetest.Observed(taskstate.Assigned)))
			h := newHall(t, c.manager...)
			manage(t, h, store)
			spoken := make(chan string, 100)
			as := func(config *session.Config) {
				credential := h.credential(config.NodeID, pki.RoleWorker)
				config.TLS = func() (*tls.Config, error) {
					client := pki.ClientTLS(pki.Client{Credential: credential, Protocols: c.worker})
					check := client.VerifyConnection
					client.VerifyConnection = func(cs tls.ConnectionState) error {
						spoken <- cs.NegotiatedProtocol
						return check(cs)
					}
					return client, nil
				}
			}
			lines := make(chan assignment.Down, 100)
			s := h.worker("w1", h.doors.Door(listener.ProtocolRPC).Addr().String(), func(config *session.Config) {
				as(config)
				config.Apply = func(d assignment.Down) error { lines <- d; return nil }
			})
			run(t, s.Run)
			if first := next(t, lines); !first.Full || len(first.Tasks) != 1 || first.Tasks[0].ID != "a" {
				t.Errorf("first line %+v", first)
			}
			if got := next(t, spoken); got != c.want {
				t.Errorf("they speak %s, want %s", got, c.want)
			}
			for changed := store.Changed(); store.View().Task("a").Status.State != taskstate.Running; changed = store.Changed() {
				s.Report("a", taskstate.Status{State: taskstate.Running})
				next(t, changed)
			}
			refused := make(chan error, 100)
			stranger := h.worker("w9", h.doors.Door(listener.ProtocolRPC).Addr().String(), func(config *session.Config) {
				as(config)
				config.OnRefused = func(err error) { refused <- err }
			})
			run(t, stranger.Run)
			if err := next(t, refused); !errdefs.IsPermissionDenied(err) || !strings.Contains(err.Error(), "node w9 was removed") {
				t.Errorf("a stranger is told %v", err)
			}
		})
	}
}

// run runs f until the test ends, and waits for it.
func run(t testing.TB, f func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); _ = f(ctx) }() // it ends with ctx
	t.Cleanup(func() { cancel(); <-done })
}

func next[T any](t *testing.T, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(2 * time.Minute):
		t.Fatal("nothing came")
		panic("unreachable")
	}
}
