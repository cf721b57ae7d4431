package orchestrator_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"pgregory.net/rapid"

	"shoal/api"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// chain are services that depend on the one before: db, api, web.
func chain(replicas uint64) (objs []state.Object) {
	last := ""
	for _, name := range []string{"db", "api", "web"} {
		s, r := statetest.Service(name, replicas, func(s *swarm.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Image = "good1"
			s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Delay: new(time.Duration)} // what else keeps them in order
		})
		if last != "" {
			s.DependsOn = []api.Dependency{{Service: last, Condition: api.Healthy}}
		}
		last = name
		objs = append(objs, s, r)
	}
	return objs
}

// firsts passes d and returns when each service first had a task that runs.
func (w *world) firsts(d time.Duration) map[string]time.Time {
	first := map[string]time.Time{}
	for end := time.Now().Add(d); time.Now().Before(end); {
		w.pass(w.tick)
		for _, name := range []string{"db", "api", "web"} {
			if first[name].IsZero() && len(w.running(name)) > 0 {
				first[name] = time.Now()
			}
		}
	}
	return first
}

func inOrder(t *testing.T, first map[string]time.Time) {
	t.Helper()
	if first["web"].IsZero() || !first["db"].Before(first["api"]) || !first["api"].Before(first["web"]) {
		t.Errorf("db, api and web first ran at %v", first)
	}
}

// After a power cut the nodes come back one by one, those whose tasks depend on
// others first. The new leader finds a state that says that all of them run.
func TestColdStartIsInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		objs := append(chain(1), statetest.Node("n1"), statetest.Node("n2"), statetest.Node("n3"))
		w, stop := newWorld(objs...)
		inOrder(t, w.firsts(3*time.Second))
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		w.electionTime = time.Minute // the other managers boot slowly
		stop = w.lead()
		for _, name := range []string{"web", "api", "db"} {
			w.pass(2 * time.Second) // time enough to start the last replacement too early
			task := w.running(name)[0]
			w.node(task.NodeID, func(n *state.Node) { n.Boot, n.BootedAt = "again", time.Now() })
			w.pass(time.Second)
			w.end(task, taskstate.Failed)
		}
		inOrder(t, w.firsts(30*time.Second))
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

// What runs is left alone when what it depends on fails; an update of it waits.
func TestDependencyThatFailsHoldsBackStartsOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, stop := newWorld(append(chain(1), statetest.Node("n1"), statetest.Node("n2"))...)
		w.pass(3 * time.Second)
		web := w.running("web")[0].ID
		w.respec("db", pausingAt("missing"))
		w.end(w.running("db")[0], taskstate.Failed)
		w.respec("api", func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "good2" })
		w.pass(time.Minute)
		api := w.running("api")
		if len(api) != 1 || api[0].Revision != 1 || w.running("web")[0].ID != web {
			t.Errorf("api %s\nweb %s", w.dump("api"), w.dump("web"))
		}
		w.respec("db", func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "good2" })
		w.pass(time.Minute)
		if err := w.settled(); err != nil {
			t.Error(err)
		}
		if w.running("web")[0].ID != web {
			t.Error("web was replaced")
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

// Whatever happens to services that depend on each other, in the end all of them
// run, and nothing is done any more.
func TestDependentsComeToRest(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		actions := drawActions(rt)
		var err error
		synctest.Test(t, func(*testing.T) { err = liveChained(actions) })
		if err != nil {
			rt.Fatal(err)
		}
	})
}

func liveChained(actions []action) error {
	nodes := []string{"n1", "n2", "n3"}
	w, stop := newWorld(append(chain(2), statetest.Node("n1"), statetest.Node("n2"), statetest.Node("n3"))...)
	names := []string{"db", "api", "web"}
	for i, a := range actions {
		w.pass(a.after)
		w.do(names[i%3], a)
	}
	for _, node := range nodes {
		w.revive(node)
		w.node(node, func(n *state.Node) { n.Spec.Availability = swarm.NodeAvailabilityActive })
	}
	for _, name := range names {
		w.respec(name, func(s *swarm.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Image = "good1"
			s.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(2))}
		})
	}
	w.pass(10 * time.Second)
	w.tick = 2 * time.Second
	w.pass(30 * time.Minute)
	err := w.settled()
	updates := w.store.Updates()
	w.pass(10 * time.Minute)
	if n := w.store.Updates() - updates; n != 0 && err == nil {
		err = fmt.Errorf("%d updates at rest", n)
	}
	if stopped := stop(); stopped != nil {
		return stopped
	}
	return err
}
