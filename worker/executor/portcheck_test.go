package executor

import (
	"context"
	"net/http"
	"net/netip"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine/enginetest"
)

// withPortChecks returns a harness, and the set of ports on which its tasks listen.
func withPortChecks(t *testing.T) (*harness, *sync.Map) {
	t.Helper()
	fake := enginetest.NewFake("probe")
	open := &sync.Map{}
	h := &harness{t: t, fake: fake, net: testNetworks(t, fake), seen: map[string][]taskstate.Status{}}
	h.dial = func(_ context.Context, _ assignment.Task, to netip.AddrPort) error {
		if _, isOpen := open.Load(int(to.Port())); isOpen {
			return nil
		}
		return syscall.ECONNREFUSED
	}
	h.boot()
	t.Cleanup(h.halt)
	return h, open
}

// assignRouted assigns the task "a" with routes to these ports, and with its last status.
func (h *harness) assignRouted(a assignment.Task, ports ...uint16) {
	for _, port := range ports {
		a.PortChecks = append(a.PortChecks, assignment.PortCheck{Port: port})
	}
	if last := h.last("a"); last.State > a.Status.State {
		a.Status = last
	}
	h.x.Set(set(a), true)
	h.after(time.Second)
}

func (h *harness) wantPorts(state taskstate.State, reason taskstate.Reason) {
	h.t.Helper()
	got := h.last("a")
	if got.State != state || got.Reason != reason || got.NotReady != "" {
		h.t.Errorf("got %+v, want the state %s and the reason %d", got, state, reason)
	}
}

func TestNewReleaseStartsUntilAllPortsListen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, open := withPortChecks(t)
		a := networked("a", taskstate.Running)
		a.NewRelease = true
		h.assignRouted(a, 80, 81)
		h.wantPorts(taskstate.Starting, taskstate.ReasonPortClosed)
		open.Store(80, true)
		h.after(6 * time.Minute)
		h.wantPorts(taskstate.Starting, taskstate.ReasonPortTimeout)
		open.Store(81, true)
		h.after(time.Second)
		h.wantPorts(taskstate.Running, taskstate.NoReason)
	})
}

func TestReplacementTaskNeedsOnePort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, open := withPortChecks(t)
		h.assignRouted(networked("a", taskstate.Running), 80, 81)
		h.wantPorts(taskstate.Starting, taskstate.ReasonPortClosed)
		open.Store(81, true)
		h.after(time.Minute)
		h.wantPorts(taskstate.Running, taskstate.NoReason)
		if got := h.last("a").ClosedPort; got != 80 {
			t.Errorf("closed port %d, want 80", got)
		}
		open.Store(80, true)
		h.after(time.Second)
		if got := h.last("a").ClosedPort; got != 0 {
			t.Errorf("port %d is still closed", got)
		}
	})
}

func TestReadinessProbeReplacesThePortCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := withPortChecks(t)
		a := networked("a", taskstate.Running)
		a.Spec.Run = probedTask(runspec.Probes{Readiness: execProbe("true")}).Spec.Run
		h.assignRouted(a, 80)
		h.wantPorts(taskstate.Running, taskstate.NoReason)
	})
}

func TestRunningTaskStaysReadyWithAClosedPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := withPortChecks(t)
		a := networked("a", taskstate.Running)
		h.assignRouted(a)
		h.halt()
		h.boot()
		h.assignRouted(a, 80) // as after an upgrade
		h.wantPorts(taskstate.Running, taskstate.NoReason)

		h.assignRouted(a, 80, 81)
		h.wantPorts(taskstate.Running, taskstate.ReasonPortClosed)
		h.halt()
		h.boot()
		h.assignRouted(a, 80, 81)
		h.after(15 * time.Second)
		h.wantPorts(taskstate.Running, taskstate.ReasonPortTimeout)
		h.assignRouted(a)
		h.wantPorts(taskstate.Running, taskstate.NoReason)
	})
}

func TestTaskConfirmsANewPortOnlyAfterAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, open := withPortChecks(t)
		wantGeneration := func(want uint64) {
			t.Helper()
			if got := h.last("a").RouteGeneration; got != want {
				t.Errorf("confirmed generation %d, want %d", got, want)
			}
		}
		a := networked("a", taskstate.Running)
		h.assignRouted(a)
		h.halt() // the route is added while the daemon is down
		h.boot()
		a.RouteGeneration = 1
		h.assignRouted(a, 80)
		wantGeneration(0)
		open.Store(80, true)
		h.after(time.Second)
		wantGeneration(1)

		a.RouteGeneration = 2 // the route was removed and added again
		h.assignRouted(a, 80)
		wantGeneration(2)
	})
}

func TestStopWaitsForTheDrainTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := withPortChecks(t)
		a := networked("a", taskstate.Running)
		h.assignRouted(a)
		a.Desired = taskstate.Shutdown
		a.DrainTime = time.Minute
		h.assignRouted(a)
		h.after(time.Minute)
		h.want("a", taskstate.Running, "")
		h.after(withdrawTime)
		h.want("a", taskstate.Shutdown, "")
	})
}

func TestNewReleaseStartsUntilItResponds(t *testing.T) {
	for name, end := range map[string]func(*harness, *assignment.Task){
		"it has warmed up":    func(h *harness, _ *assignment.Task) { h.response.Store(http.StatusUnauthorized) },
		"its user accepts it": func(_ *harness, a *assignment.Task) { a.Requests = []assignment.RouteRequest{} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, open := withPortChecks(t)
				open.Store(80, true)
				h.response.Store(http.StatusServiceUnavailable)
				a := networked("a", taskstate.Running)
				a.Requests = []assignment.RouteRequest{{Port: 80, Path: "/"}}
				h.assignRouted(a, 80)
				a.Requests = nil // as after a rollback
				h.assignRouted(a, 80)
				h.after(10 * time.Minute)
				h.wantPorts(taskstate.Starting, taskstate.ReasonPortClosed)
				before := h.last("a").Response
				end(h, &a)
				h.assignRouted(a, 80)
				h.after(time.Second)
				h.wantPorts(taskstate.Running, taskstate.NoReason)
				if after := h.last("a").Response; before != http.StatusServiceUnavailable || after != 0 {
					t.Errorf("reported the response %d, and then %d", before, after)
				}
			})
		})
	}
}
