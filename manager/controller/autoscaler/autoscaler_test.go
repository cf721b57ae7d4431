package autoscaler_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const second, minute = time.Second, time.Minute

func TestGrowsAndShrinks(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("cpu=50%,min=2,max=7,down-window=1m", 1)
		c.load(1)
		c.after(minute, 2)
		c.load(10)
		c.after(3*second, 6)
		c.after(10*second, 6)
		c.after(10*second, 7)
		c.load(1.5)
		c.after(55*second, 7)
		c.after(10*second, 3)
		want := "scale 2>6 [cpu 500%/50%] (up rate limit) \nscale 6>7 [cpu 166%/50%] (max 7) \nscale 7>3 [cpu 21%/50%] () "
		if got := c.history(); got != want {
			t.Errorf("history:\n%s\nwant:\n%s", got, want)
		}
		if s := c.web(); s.Revision != 1 || s.PreviousSpec != nil {
			t.Errorf("scaling made revision %d", s.Revision)
		}
	})
}

func TestShortWindowDoesNotFlap(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("cpu=50%,max=8,down-window=0s", 1)
		c.wait(minute)
		c.load(2)
		c.after(5*minute, 4)
		if got := c.history(); got != "scale 1>4 [cpu 200%/50%] () " {
			t.Errorf("history:\n%s", got)
		}
	})
}

func TestLargestProposalWins(t *testing.T) {
	run(t, func(c *cluster) {
		c.set(func(w *world) { w.cpus, w.memory, w.open = 0.1, 200<<20, 25 })
		c.create("cpu=50%,connections=10,memory=200M,max=8", 1)
		c.after(30*second, 3)
		c.contains(c.status(), "active:  [cpu 3%/50% memory 200MiB/200MiB connections 8.33/10]")
		c.set(func(w *world) { w.memory = 260 << 20 })
		c.after(2*second, 4)
	})
}

func TestSteadyLoadWritesNothing(t *testing.T) {
	run(t, func(c *cluster) {
		c.load(2)
		c.create("cpu=50%,max=8", 4)
		c.wait(minute)
		c.quiet(func() {
			for i := range 300 { // every few seconds, it drops far enough to recommend 3
				c.load([]float64{2, 1.4, 1.4, 2.1}[i%4])
				c.wait(3 * second)
			}
			c.elect()
			c.wait(minute)
		})
	})
}

// The same trace gives the same counts at the same times, wherever the leader changes.
func TestWindowsSurviveLeaderChanges(t *testing.T) {
	trace := func(electEvery int) (at []int) {
		run(t, func(c *cluster) {
			c.serve("30")
			c.create("http=http://queue,per-replica=10,max=8,up-window=100s,down-window=5m,down-replicas=2,down-every=10m", 3)
			for s, last := 1, 3; s < 1500; s++ {
				if body := map[int]string{30: "80", 200: "10", 300: "70", 330: "10"}[s]; body != "" {
					c.serve(body)
				}
				if s%electEvery == 0 {
					c.elect()
				}
				if c.wait(second); c.web().Replicas() != last {
					last = c.web().Replicas()
					at = append(at, last, s)
				}
			}
		})
		return at
	}
	want := trace(1e6)
	if !slices.Equal(want, []int{7, 128, 8, 144, 7, 500, 6, 628, 5, 1100, 4, 1228}) {
		t.Fatalf("undisturbed counts and times: %v", want)
	}
	for _, every := range []int{37, 61, 109, 213} {
		got := trace(every)
		same := len(got) == len(want)
		for i := 0; same && i < len(want); i += 2 {
			same = got[i] == want[i] && got[i+1] >= want[i+1]-4 && got[i+1] <= want[i+1]+19
		}
		if !same {
			t.Errorf("a new leader every %d s: got %v, want %v", every, got, want)
		}
	}
}

func TestFailedSignalNeverShrinks(t *testing.T) {
	run(t, func(c *cluster) {
		c.serve(`{"n": 30}`)
		c.create("cpu=50%,http=http://queue,field=n,per-replica=10,max=8,down-window=20s", 1)
		c.after(minute, 3)
		c.serve("")
		c.after(minute, 3)
		c.contains(c.status(), "failing: http: connection refused")
		c.after(10*minute, 3) // it becomes a problem
		c.quiet(func() { c.after(10*minute, 3) })
		c.load(2.5) // other signals still add replicas
		c.after(minute, 5)
		c.load(0)
		c.elect()
		c.after(minute, 5)
		c.serve(`{"n": 0}`)
		c.after(15*second, 5)
		c.after(15*second, 1)
		c.contains(c.history(), "recovered 5>5")
	})
}

func TestFallback(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("http=http://queue,target=10,max=8,fallback=4", 1)
		c.after(6*second, 1)
		c.after(10*second, 4)
	})
}

func TestUnreachableNodeIsNotIdle(t *testing.T) {
	run(t, func(c *cluster) {
		c.set(func(w *world) { w.silent = "h2" })
		c.create("cpu=50%,min=0,idle=30s,max=8,down-window=0s", 4)
		c.after(5*minute, 4)
		c.contains(c.status(), "failing: connections: node h2 does not report connections")
		c.post(autoscalerPath, c.policy("cpu=50%,max=8,down-window=0s")) // its two tasks count as busy
		c.after(minute, 4)
		c.set(func(w *world) { w.silent = "" })
		c.after(5*second, 1)
	})
}

func TestCapacity(t *testing.T) {
	run(t, func(c *cluster) {
		c.set(func(w *world) { w.external, w.refuse = "110", true })
		c.create("http=http://queue,per-replica=10,max=20,webhook=http://hook", 1)
		c.after(minute, 8)
		c.contains(c.status(), "limited: needs 3 more CPUs for 3 replicas")
		c.contains(c.why(), "cannot grow: it needs 3 more CPUs")
		if slices.ContainsFunc(slices.Collect(c.store.View().Tasks()), func(t *state.Task) bool { return t.NodeID == "" }) {
			t.Error("a task is pending")
		}
		if got := c.metric("shortfall_cpus"); got != 3 {
			t.Errorf("the metric reports %v CPUs", got)
		}
		c.set(func(w *world) { w.refuse = false })
		c.wait(minute)
		c.set(func(w *world) {
			first, last := w.hooks[0], w.hooks[len(w.hooks)-1]
			if len(w.hooks) < 2 || first.ID != last.ID || last.Service != "web" || last.Shortfall.NanoCPUs != 3e9 {
				t.Errorf("deliveries: %+v", w.hooks)
			}
			w.hooks = nil
		})
		c.elect()
		c.quiet(func() { c.wait(5 * minute) })
		c.store.Put(statetest.Node("h3"))
		c.after(2*second, 11)
		c.contains(c.status(), "active")
		c.set(func(w *world) {
			if len(w.hooks) > 0 {
				t.Errorf("an accepted notification was repeated: %+v", w.hooks)
			}
		})
	})
}

func TestServicesDoNotCountOnTheSameRoom(t *testing.T) {
	run(t, func(c *cluster) {
		c.serve("10")
		for _, name := range []string{"web", "api"} {
			s := spec("http=http://queue,per-replica=10,max=20", 1)
			s.Name = name
			c.post("/services/create", s)
		}
		c.wait(minute)
		c.serve("50")
		c.wait(minute)
		if total := c.web().Replicas() + c.store.View().ServiceByName("api").Replicas(); total != 8 {
			t.Errorf("%d replicas on 8 CPUs", total)
		}
	})
}

func TestShortfallNamesTheCause(t *testing.T) {
	run(t, func(c *cluster) {
		c.serve("30")
		s := spec("http=http://queue,per-replica=10,max=20", 1)
		s.TaskTemplate.Placement = &swarm.Placement{MaxReplicas: 1, Constraints: []string{"node.hostname==h2"}}
		c.post("/services/create", s)
		c.after(minute, 1)
		c.contains(c.status(), "needs more nodes for 2 replicas, because of the limit on replicas per node; constraints: node.hostname==h2")
	})
}

func (c *cluster) connect() {
	c.set(func(w *world) { w.usedAt = time.Now() })
	c.ok(c.store.Update(c.t.Context(), func(v *state.View) ([]state.Change, error) { return control.PlanWake(v, c.web().ID, time.Now()) }))
}

func TestSleepsAndWakes(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("min=0,idle=1m", 1)
		c.after(50*second, 1)
		c.connect()
		c.after(30*second, 1)
		c.elect()
		c.after(25*second, 1)
		c.after(10*second, 0)
		c.contains(c.status(), "sleeping")
		c.contains(c.why(), "the service is idle")
		c.quiet(func() { c.after(10*minute, 0) })
		c.connect()
		c.connect()
		c.set(func(w *world) { w.open = 1 })
		c.after(10*minute, 1)
		c.set(func(w *world) { w.open = 0 })
		c.after(3*second, 0)
		if got := strings.Count(c.history(), "wake 0>1"); got != 1 {
			t.Errorf("history:\n%s", c.history())
		}
		c.ok(c.request(http.MethodDelete, autoscalerPath, nil, nil))
		c.after(minute, 1) // nothing would wake it
		if c.history() != "" || c.store.View().Autoscaler(c.web().ID) != nil {
			t.Error("records are left")
		}
	})
}

func TestQueueWorkerSleeps(t *testing.T) {
	run(t, func(c *cluster) {
		c.serve("0")
		s := spec("http=http://queue,per-replica=10,cpu=50%,min=0,max=8,idle=2m", 0)
		s.EndpointSpec = nil
		c.post("/services/create", s)
		c.after(minute, 0)
		c.serve("25")
		c.after(6*second, 3)
		c.wait(minute)
		c.serve("0")
		c.wait(minute)
		c.elect()
		c.after(50*second, 3)
		c.after(20*second, 0)
		c.serve("1")
		c.load(0.5)
		c.after(6*second, 1)
		c.serve("0")
		c.after(10*minute, 1) // it is still working on the message
	})
}

func TestSchedule(t *testing.T) {
	run(t, func(c *cluster) { // virtual time starts at midnight
		c.create("schedule=00:10-00:20,schedule-min=7", 1)
		c.after(10*minute-second, 1)
		c.after(4*second, 7)
		c.after(9*minute, 7)
		c.after(minute, 1)
		c.contains(c.history(), "scale 1>7 [] (schedule-min 7)")
	})
}

func TestAdviseOnlyRecords(t *testing.T) {
	run(t, func(c *cluster) {
		c.load(3)
		c.create("cpu=50%,max=8,mode=advise", 2)
		c.after(minute, 2)
		c.quiet(func() { c.after(10*minute, 2) })
		c.contains(c.status(), "advising: would set replicas to 6")
		if got := c.history(); got != "advise 2>6 [cpu 150%/50%] () " {
			t.Errorf("history:\n%s", got)
		}
		if warning := c.scale(1); warning != "" {
			t.Errorf("got warning %q", warning)
		}
	})
}

func TestPause(t *testing.T) {
	run(t, func(c *cluster) {
		c.load(2)
		c.create("cpu=50%,max=8,down-window=1m", 1)
		c.after(minute, 4)
		c.post(autoscalerPath+"/pause", nil)
		c.load(0)
		c.after(10*minute, 4)
		c.contains(c.status(), "paused")
		c.contains(c.scale(6), "paused, so it stays at 6")
		c.post(autoscalerPath+"/resume", nil)
		c.after(50*second, 6)
		c.after(15*second, 1)
	})
}

func TestNoScaleDownDuringUpdate(t *testing.T) {
	run(t, func(c *cluster) {
		c.load(2)
		c.create("cpu=50%,max=8,down-window=10s", 4)
		c.wait(minute)
		c.update(func(s *swarm.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Image, s.UpdateConfig.Delay = "web:2", minute
		})
		c.load(0)
		c.after(2*minute, 4)
		c.after(3*minute, 1)
	})
}

func TestHistoryIsBounded(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("http=http://queue,per-replica=1,max=2,down-window=0s", 1)
		for i := range 220 {
			c.serve(fmt.Sprint(2 - i%2))
			c.wait(12 * second)
		}
		var history []autoscale.Decision
		c.ok(c.request(http.MethodGet, autoscalerPath+"/history", nil, &history))
		if len(history) != 200 || history[0].To != 1 || history[0].At.Before(history[1].At) {
			t.Errorf("%d decisions, the first %+v", len(history), history[0])
		}
		c.term.Stop()
		c.ok(c.request(http.MethodDelete, "/services/web", nil, nil))
		c.elect()
		if c.wait(minute); c.history() != "" {
			t.Error("the history outlives its service")
		}
	})
}
