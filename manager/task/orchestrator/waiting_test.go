package orchestrator

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/internal/limit"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func waitingTasks(v *state.View, service string) []*state.Task {
	return slices.DeleteFunc(slices.Collect(v.TasksOfService(service)), func(t *state.Task) bool { return !waiting(t) })
}

func assignAll(store *statetest.Store, tasks []*state.Task) {
	var assigned []state.Object
	for _, t := range tasks {
		assigned = append(assigned, with(*t, func(t *state.Task) {
			t.NodeID = "n1"
			t.Status.State = taskstate.Assigned
		}))
	}
	store.Put(assigned...)
}

func TestWaitingTasksAreBounded(t *testing.T) {
	const replicas = limit.WaitingTasks + 30
	for name, adapt := range map[string]func(*state.Service, *state.Revision){
		"replicated": func(*state.Service, *state.Revision) {},
		"identities": func(_ *state.Service, r *state.Revision) { r.Run = &runspec.Spec{Identity: "large"} },
		"job": func(s *state.Service, r *state.Revision) {
			s.Spec.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{MaxConcurrent: new(uint64(replicas))}}
			r.Spec = s.Spec
		},
	} {
		t.Run(name, func(t *testing.T) {
			large, revision := statetest.Service("large", replicas)
			adapt(large, revision)
			store := statetest.New(statetest.Node("n1"), large, revision)
			round := rounds(t, store)
			wantWaiting := func(service string, want int) []*state.Task {
				t.Helper()
				round()
				tasks := waitingTasks(store.View(), service)
				if len(tasks) != want {
					t.Fatalf("%d tasks of %s wait, want %d", len(tasks), service, want)
				}
				return tasks
			}
			assignAll(store, wantWaiting("large", limit.WaitingTasks)[:10])
			tasks := wantWaiting("large", limit.WaitingTasks)
			if !AtWaitingLimit(store.View(), large) {
				t.Error("the limit is not reported")
			}

			store.Put(statetest.Service("small", 3))
			wantWaiting("small", 3)

			assignAll(store, tasks)
			wantWaiting("large", 20)
			if AtWaitingLimit(store.View(), large) {
				t.Error("the limit is still reported")
			}
		})
	}
}

func TestServiceAtTheWaitingLimitIsUpdated(t *testing.T) {
	s, first := statetest.Service("large", 1_000_000)
	store := statetest.New(statetest.Node("n1"), s, first)
	round := rounds(t, store)
	s, second := statetest.Service("large", 1_000_000, func(spec *swarm.ServiceSpec) {
		spec.TaskTemplate.ContainerSpec.Image = "web:2"
		spec.UpdateConfig = &swarm.UpdateConfig{Parallelism: 0}
	})
	s.Revision = 2
	second.Number = 2
	store.Put(s, second)
	round()
	tasks := waitingTasks(store.View(), "large")
	outdated := slices.ContainsFunc(tasks, func(t *state.Task) bool { return t.Revision != 2 })
	if len(tasks) != limit.WaitingTasks || outdated {
		t.Errorf("%d tasks wait, outdated ones among them: %v", len(tasks), outdated)
	}
}
