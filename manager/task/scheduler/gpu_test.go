package scheduler

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/gpu"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func gpuRequest(count int, ids ...string) runspec.Resources {
	return runspec.Resources{DeviceRequests: []container.DeviceRequest{{Count: count, DeviceIDs: ids, Capabilities: [][]string{{"gpu"}}}}}
}

func TestGPUClaims(t *testing.T) {
	type objects = []state.Object
	named, counted := statetest.Node("n1", resourcesOf("gpu", 0, "a", "b")), statetest.Node("n1", resourcesOf("gpu", 2))
	plain := statetest.Node("n2")
	old := func(node string, options ...func(*state.Task)) state.Object {
		return statetest.Task("old", "ai", 9, node, options...)
	}
	ai := func(r runspec.Resources, options ...func(*swarm.ServiceSpec)) objects {
		s, revision := statetest.Service("ai", 1, options...)
		revision.Run = &runspec.Spec{Resources: r}
		return objects{s, revision}
	}
	one, pod := ai(gpuRequest(1)), ai(gpuRequest(1))
	run := pod[1].(*state.Revision).Run
	run.Sidecars, run.InitContainers = []runspec.Container{{Resources: gpuRequest(1)}}, []runspec.Container{{Resources: gpuRequest(2)}}
	reserveB := func(s *swarm.ServiceSpec) {
		s.TaskTemplate.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{GenericResources: namedClaims("gpu", []string{"b"})}}
	}
	noDriver := func(t *state.Task) {
		t.Status = taskstate.Status{State: taskstate.Failed, Reason: taskstate.ReasonStartFailed}
	}
	onPlain := place(swarm.Placement{Constraints: []string{"node.id==n2"}})
	for _, c := range []struct {
		name             string
		service, cluster objects
		want             string // NODE:GPUS of three tasks
	}{
		{"a count", one, objects{named, plain}, "n1:a n1:b :"},
		{"indexes", one, objects{counted}, "n1:0 n1:1 :"},
		{"all", ai(gpuRequest(-1)), objects{named}, "n1:a,b : :"},
		{"all that are reserved", ai(gpuRequest(-1), wantGeneric("gpu", 1)), objects{named}, "n1:a n1:b :"},
		{"by index and name", ai(gpuRequest(0, "1", "b")), objects{named}, "n1:b : :"},
		{"unknown name", ai(gpuRequest(0, "c")), objects{named}, ": : :"},
		{"named reservation", service("ai", reserveB), objects{named, plain}, "n1:b : :"},
		{"several containers", pod, objects{named}, "n1:a,b : :"},
		{"advertised twice", ai(gpuRequest(2)), objects{statetest.Node("n1", resourcesOf("gpu", 0, "a", "a"))}, ": : :"},
		{"held while stopping", one, objects{named, old("n1", claimed("gpu", 0, "a"), statetest.Desired(taskstate.Shutdown))}, "n1:b : :"},
		{"held as a count", one, objects{counted, old("n1", claimed("gpu", 1))}, "n1:0 : :"},
		{"held without a claim", one, objects{named, old("n1")}, "n1:b : :"},
		{"nothing advertised", one, objects{plain}, "n2: n2: n2:"},
		{"nothing advertised where it may run", ai(gpuRequest(1), onPlain), objects{named, plain}, "n2: n2: n2:"},
		{"has run without advertising", ai(gpuRequest(3)), objects{named, plain, old("n2")}, "n2: n2: n2:"},
		{"has failed without advertising", ai(gpuRequest(3)), objects{named, plain, old("n2", noDriver)}, ": : :"},
	} {
		store := storeOf(c.cluster, c.service, pending("ai", 3))
		settle(t, store, "ai")
		settle(t, store, "ai") // as a new leader, from the stored claims alone
		var got []string
		for _, id := range []string{"ai.001", "ai.002", "ai.003"} {
			task := store.View().Task(id)
			got = append(got, task.NodeID+":"+strings.Join(gpu.Names(task.GenericResources, "gpu"), ","))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", c.name, got, c.want)
		}
	}
}

func TestStoppingTasksAreNotListedAsHolders(t *testing.T) {
	v := storeOf(service("ai", wantGeneric("gpu", 1)), pending("ai", 1), []state.Object{
		statetest.Node("n1", resourcesOf("gpu", 0, "a")),
		statetest.Task("old", "ai", 9, "n1", claimed("gpu", 0, "a"), statetest.Desired(taskstate.Remove)),
	}).View()
	refusals, _ := Examine(v, v.Task("ai.001"), time.Now())
	if s := refusals[0].Steps[0]; !s.Stopping || len(s.Holders) > 0 {
		t.Errorf("got %+v", s)
	}
}
