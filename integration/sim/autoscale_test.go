package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
	"shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/manager"
	"shoal/raftstore/state"
)

// The policy under test, and the figures in it.
const (
	scalePolicy = "cpu=1,min=1,max=8,down-window=90s,down-replicas=2,down-every=1m"
	downWindow  = 90 * time.Second
	downPeriod  = time.Minute
	downStep    = 2
)

// scalingLedger checks I21 against the load that the test has applied.
type scalingLedger struct {
	needed    map[int]time.Time // when each replica count was last needed
	decisions []autoscale.Decision
}

func (l *scalingLedger) enter(d autoscale.Decision) error {
	if d.Action != autoscale.ActionScale {
		return nil
	}
	if n := len(l.decisions); n > 0 && l.decisions[n-1].To != d.From {
		return fmt.Errorf("I21: scaled from %d after scaling to %d", d.From, l.decisions[n-1].To)
	}
	l.decisions = append(l.decisions, d)
	if d.To > d.From {
		return nil
	}
	for n, at := range l.needed {
		// The last evaluation that saw the load can be an election before it ended.
		if n > d.To && d.At.Sub(at) < downWindow-leaderTime-3*time.Second {
			return fmt.Errorf("I21: scaled down to %d only %s after %d were needed", d.To, d.At.Sub(at), n)
		}
	}
	removed := 0
	for _, o := range l.decisions {
		if d.At.Sub(o.At) < downPeriod {
			removed += max(0, o.From-o.To)
		}
	}
	if removed > downStep {
		return fmt.Errorf("I21: %d replicas were removed within %s", removed, downPeriod)
	}
	return nil
}

// dialPeer reaches the machines that report usage. The others serve no node RPCs.
func (h *host) dialPeer(ctx context.Context, _, addr string) (net.Conn, error) {
	if _, serves := h.world.reporting.Load(h.world.machineAt(addr)); !serves {
		return nil, errors.New("the node serves no RPCs")
	}
	return h.ask(ctx, addr, manager.RPCProtocol)
}

// serveUsage has a worker report the same usage for each of its running tasks.
func (w *world) serveUsage(t *testing.T, x *worker, perTask *atomic.Int64) (stop func() error) {
	h, err := w.newHost(x.name, x.joined)
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc(usage.ReportPath, func(out http.ResponseWriter, _ *http.Request) {
		var report usage.Report
		x.mu.Lock()
		for id, r := range x.tasks {
			if r.Status.State == taskstate.Running {
				report.Tasks = append(report.Tasks, usage.Task{ID: id, NanoCPUs: perTask.Load()})
			}
		}
		x.mu.Unlock()
		_ = json.NewEncoder(out).Encode(report) // the leader may have been killed
	})
	server, listener := h.server(mux), w.net.listen(x.name, workerDoor)
	go func() { _ = server.ServeTLS(listener, "", "") }() // it ends when the server is closed
	w.reporting.Store(x.name, true)
	return server.Close
}

// scalingRun applies a load to the service web, and checks every decision.
type scalingRun struct {
	*world
	scalingLedger
	perTask atomic.Int64
	entered uint64
}

func (r *scalingRun) apply(cpus int, d time.Duration) (replicas int) {
	r.until(d, func() bool {
		v := r.referee.view
		s, running := v.ServiceByName("web"), 0
		for t := range v.TasksOfService(s.ID) {
			if t.Status.State == taskstate.Running && t.Desired == taskstate.Running {
				running++
			}
		}
		// Just under the target, so that rounding asks for exactly cpus replicas.
		r.perTask.Store(int64(cpus) * 0.99e9 / int64(max(running, 1)))
		r.needed[cpus], replicas = time.Now(), s.Replicas()
		r.check(v, s.ID)
		return false
	})
	return replicas
}

func (r *scalingRun) check(v *state.View, serviceID string) {
	for d := range v.ScalingDecisions(serviceID) {
		if d.Number > r.entered {
			r.entered = d.Number
			if err := r.enter(d.Decision); err != nil {
				r.broken("%v", err)
			}
		}
	}
}

// Leaders are killed more often than a stabilization window lasts. The service must
// neither shrink early, nor stay large because each new leader starts the window again.
func TestAutoscalerUnderLeaderKills(t *testing.T) {
	rounds := campaign(t, "SIM_ROUNDS", 2, 50)
	with(t, size{managers: 3, workers: 2}, func(t *testing.T, w *world) {
		w.step()
		r := &scalingRun{world: w, needed: map[int]time.Time{}}
		for _, name := range []string{"w1", "w2"} {
			defer w.serveUsage(t, w.workers[name], &r.perTask)()
		}
		spec := specOf("web", imageGood, "1", []string{"small"})
		spec.Labels = map[string]string{autoscale.Label: scalePolicy}
		spec.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.role==worker"}}
		if err := w.users.ask(http.MethodPost, "/services/create", spec, nil); err != nil {
			t.Fatal(err)
		}
		w.until(viewTime, func() bool { return w.referee.view.ServiceByName("web") != nil })
		kills := 0
		load := func(cpus int, d time.Duration) {
			for end := time.Now().Add(d); time.Until(end) > 30*time.Second; kills++ {
				r.apply(cpus, time.Duration(17+kills*7%9)*time.Second)
				leader := w.referee.leading()
				w.crash(leader)
				r.apply(cpus, 3*time.Second)
				w.start(leader)
			}
			if got := r.apply(cpus, 30*time.Second); got != cpus {
				var status autoscale.Status
				err := w.users.ask(http.MethodGet, "/shoal/v1/autoscalers/web", nil, &status)
				t.Fatalf("I21: %d replicas after %s with a load of %d CPUs: %+v, %+v, %v", got, d, cpus, r.decisions, status, err)
			}
		}
		for i := range rounds {
			high := 4 + i%2
			load(high, time.Minute)
			load(1, downWindow+downPeriod+40*time.Second)
		}
		t.Logf("%d kills, %d decisions", kills, len(r.decisions))
	})
}

func TestScalingLedgerDetectsViolations(t *testing.T) {
	start := time.Now()
	for want, steps := range map[string][][3]int{ // second, from, to
		"":               {{100, 5, 3}, {160, 3, 1}},
		"were needed":    {{30, 5, 3}},
		"were removed":   {{100, 5, 3}, {130, 3, 2}},
		"after scaling ": {{100, 5, 3}, {160, 5, 3}},
	} {
		l := scalingLedger{needed: map[int]time.Time{5: start}}
		var err error
		for _, s := range steps {
			err = l.enter(autoscale.Decision{Action: autoscale.ActionScale, At: start.Add(time.Duration(s[0]) * time.Second), From: s[1], To: s[2]})
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", steps, err, want)
		}
	}
}
