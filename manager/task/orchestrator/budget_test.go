package orchestrator_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"pgregory.net/rapid"

	"shoal/api"
	"shoal/api/schedspec"
	"shoal/raftstore/state/statetest"
)

func TestBudgetOfZeroBlocksDrainsButNoUpdate(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.contains(f.create("web", budget(schedspec.Budget{MaxUnavailable: "0"}), updateOrder(swarm.UpdateOrderStopFirst, 0)), "allows none of its 3 tasks to stop")
		f.equal(f.update("web", runs("v2")), "-1 +1 -2 +2 -3 +3")
		node, before := f.tasks("web")[0].NodeID, f.nodes("web")
		f.node(node, statetest.Drained)
		f.settle()
		f.equal(f.nodes("web"), before)
		for _, ref := range []string{"web", node} {
			f.explains(ref, "the disruption budget of service web keeps tasks on it", "shoal node drain --wait "+node, "--disruption max_unavailable=1 web")
		}
		var inspected api.Node
		f.ok(f.request(http.MethodGet, "/nodes/"+node, nil, &inspected))
		f.equal(len(inspected.BlockedEvictions), 1)
		f.node(node, drainedGently)
		f.settle()
		f.equal(strings.Contains(f.nodes("web"), node) || !f.converged("web"), false)
	})
}

func TestUnavailableTaskIsAlwaysReplaced(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.create("web", budget(schedspec.Budget{MaxUnavailable: "1"}))
		tasks := f.tasks("web")
		f.unready[tasks[0].ID] = true
		f.pass(2 * time.Second)
		f.node(tasks[1].NodeID, statetest.Drained)
		f.log = nil
		f.settle()
		f.equal(len(f.log), 0)
		f.taint(tasks[0].NodeID, "broken:no-execute")
		f.settle()
		f.equal(strings.Join(f.log, " "), "-1 +1 -2 +2")
	})
}

// The update is at slot 1 when slot 3 takes the budget. It must not wait for slot 3 forever.
func TestUpdateReplacesWhatUsesUpTheBudget(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.create("web", budget(schedspec.Budget{MinAvailable: "2"}))
		f.unready[f.tasks("web")[2].ID] = true
		f.update("web", runs("v2"))
		f.equal(f.images("web"), "v2 v2 v2")
	})
}

func TestBudgetLimitsTheUpdateOfAGlobalService(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.create("agent", everywhere, budget(schedspec.Budget{MaxUnavailable: "10%"}), updateOrder(swarm.UpdateOrderStopFirst, 0))
		f.equal(f.update("agent", runs("v2")), "-0 +0 -0 +0 -0 +0")
	})
}

// Drains, taints, updates, rebalancing, scaling and failures happen at once. The fleet checks
// the budget and the identities at every step, and the service must converge afterwards.
func TestAllActorsShareOneBudget(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		rapid.SyncTest(rt, func(rt *rapid.T) {
			runFleet(rt, func(f *fleet) {
				f.join("n4")
				p, stable := drawPolicy(rt)
				f.create("web", policy(p), scaled(4), func(s *api.ServiceSpec) {
					if s.Rebalance = new("auto"); stable {
						identity(s)
					}
				})
				for range rapid.IntRange(1, 14).Draw(rt, "actions") {
					disturb(rt, f)
					f.pass(time.Duration(rapid.IntRange(0, 8).Draw(rt, "seconds")) * time.Second)
				}
				for _, id := range []string{"n1", "n2", "n3", "n4"} {
					f.node(id, active)
					f.taint(id)
				}
				f.change("web", runs("final"), scaled(4))
				f.pass(3 * time.Minute)
				f.equal(f.images("web"), "final final final final")
				for i, task := range f.tasks("web") {
					f.equal(!stable || task.Slot == i+1, true)
				}
			})
		})
	})
}

func drawPolicy(rt *rapid.T) (p schedspec.Policy, stable bool) {
	p.Disruption = new(rapid.SampledFrom([]schedspec.Budget{
		{MaxUnavailable: "0"}, {MaxUnavailable: "1"}, {MaxUnavailable: "30%"}, {MinAvailable: "2"}, {MinAvailable: "70%"}, {MinAvailable: "9"},
	}).Draw(rt, "budget"))
	stable = rapid.Bool().Draw(rt, "identity")
	p.Ordered = stable && rapid.Bool().Draw(rt, "ordered")
	if rapid.Bool().Draw(rt, "apart") {
		p.Affinity = []schedspec.Affinity{{Services: []string{"web"}, Apart: true}}
	}
	return p, stable
}

func disturb(rt *rapid.T, f *fleet) {
	n := rapid.IntRange(0, 11).Draw(rt, "n")
	node, tasks := fmt.Sprint("n", n%4+1), f.tasks("web")
	switch action := rapid.SampledFrom([]string{"drain", "gentle", "taint", "restore", "restore", "down", "update", "update", "scale", "unready", "crash"}).Draw(rt, "action"); {
	case action == "drain":
		f.node(node, statetest.Drained)
	case action == "gentle":
		f.node(node, drainedGently)
	case action == "taint":
		f.taint(node, "x:no-execute")
	case action == "restore":
		f.node(node, active)
		f.taint(node)
	case action == "down":
		f.node(node, statetest.Down)
	case action == "update":
		order := rapid.SampledFrom([]string{swarm.UpdateOrderStopFirst, swarm.UpdateOrderStartFirst}).Draw(rt, "order")
		f.change("web", runs(rapid.SampledFrom([]string{"v1", "v2", "unready"}).Draw(rt, "image")), updateOrder(order, uint64(n%3)))
	case action == "scale":
		f.change("web", scaled(uint64(n%6)))
	case len(tasks) == 0:
	case action == "unready":
		f.unready[tasks[n%len(tasks)].ID] = true
	default:
		f.crash(tasks[n%len(tasks)])
	}
}
