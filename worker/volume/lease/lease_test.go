package lease

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/worker/engine"
	"shoal/worker/volume/guard"
)

// node is a host, an engine and a leader. Its one container runs until it is killed.
type node struct {
	*Keeper
	t      *testing.T
	booted time.Time
	task   assignment.Task

	grant    assignment.LeaseGrant
	delay    time.Duration // of a grant
	guarded  string        // as last confirmed
	guardErr error
	started  sync.Once

	mu      sync.Mutex
	hidden  bool // the container has no process
	signals []string
}

func (n *node) Uptime() time.Duration { return time.Since(n.booted) }

func (n *node) Signal(_ string, signal syscall.Signal) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	found := !n.hidden
	if found && signal != 0 {
		n.signals, n.hidden = append(n.signals, fmt.Sprint(signal, " at ", n.Uptime())), signal == syscall.SIGKILL
	}
	return found
}

func (n *node) StartGuard(dir guard.Dir) error {
	n.started.Do(func() { go guard.Run(n.t.Context(), dir, n) })
	return n.guardErr
}

func (n *node) List(context.Context, string, string) ([]engine.Summary, error) {
	return []engine.Summary{{ID: "db"}}, nil
}

func (n *node) Inspect(context.Context, string) (*engine.Container, error) {
	return &engine.Container{State: engine.Running, StopSignal: "SIGINT"}, nil
}

func elapse(d time.Duration) { time.Sleep(d) } // virtual

// renewTwice gets a grant and confirms it.
func (n *node) renewTwice() {
	n.t.Helper()
	for range 2 {
		if _, err := n.renew(n.t.Context()); err != nil {
			n.t.Fatal(err)
		}
	}
}

func (n *node) wantSignals(want ...string) {
	n.t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Equal(n.signals, want) || n.Stopped("db") != (len(want) > 0) {
		n.t.Errorf("signals %q, stopped %t; want %q", n.signals, n.Stopped("db"), want)
	}
}

func onNode(t *testing.T, test func(*node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := &node{t: t, booted: time.Now()}
		n.task.Volumes = []assignment.Volume{{Location: volumespec.Location{ID: "data"}, Leased: true}}
		n.grant.Leases = map[string]assignment.Lease{"data": {Duration: 30 * time.Second, Version: "v1"}}
		n.Keeper = New(Config{
			Dir: guard.Dir(t.TempDir()), Host: n, Engine: n, Log: slog.New(slog.DiscardHandler),
			Tasks: func() []assignment.Task { return []assignment.Task{n.task} },
			Renew: func(_ context.Context, r assignment.LeaseRequest) (assignment.LeaseGrant, error) {
				n.guarded = r.Guarded["data"]
				elapse(n.delay)
				return n.grant, nil
			},
		})
		test(n)
	})
}

func TestLeaseCountsFromTheRequest(t *testing.T) {
	onNode(t, func(n *node) {
		n.delay = 2 * time.Second
		n.renewTwice()
		n.grant = assignment.LeaseGrant{} // the volume is another node's
		n.renewTwice()
		elapse(time.Minute)
		n.wantSignals("interrupt at 27s", "killed at 32s")
	})
}

func TestLateRenewalDoesNotSpareAStoppingContainer(t *testing.T) {
	onNode(t, func(n *node) {
		n.renewTwice()
		elapse(27 * time.Second)
		n.renewTwice()
		elapse(10 * time.Second)
		n.wantSignals("interrupt at 25s", "killed at 30s")
	})
}

func TestReleasedVolumeIsNotGuarded(t *testing.T) {
	onNode(t, func(n *node) {
		n.renewTwice()
		n.Keeper = New(n.config) // the daemon restarts
		n.grant, n.task.Volumes[0].Leased = assignment.LeaseGrant{Released: []string{"data"}}, false
		n.renewTwice()
		elapse(time.Minute)
		n.wantSignals()
	})
}

func TestContainerStartsOnlyUnderALeaseAndAGuard(t *testing.T) {
	onNode(t, func(n *node) {
		check := func(when string, want error) {
			if err := n.Admit(n.t.Context(), n.task, "db"); !errors.Is(err, want) {
				n.t.Errorf("%s: got %v, want %v", when, err, want)
			}
		}
		check("before the grant", errdefs.ErrUnavailable)
		n.renewTwice()
		check("after the grant", nil)
		n.guardErr = errors.New("out of memory")
		check("without a guard", errdefs.ErrUnavailable)
		n.guardErr, n.task.Volumes[0].Leased = nil, false // an outdated assignment
		elapse(26 * time.Second)
		check("near the end", errdefs.ErrUnavailable)
	})
}

func TestLeaseIsConfirmedOnlyIfItCanBeEnforced(t *testing.T) {
	for _, c := range []struct {
		hidden   bool
		guardErr error
		want     string
	}{{want: "v1"}, {hidden: true}, {guardErr: errors.New("out of memory")}} {
		onNode(t, func(n *node) {
			n.hidden, n.guardErr = c.hidden, c.guardErr
			n.renewTwice()
			if n.guarded != c.want {
				n.t.Errorf("%+v: confirmed %q", c, n.guarded)
			}
		})
	}
}
