package orchestrator

import (
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestReplacementKnowsTheDirectoriesThatHoldData(t *testing.T) {
	data := []string{"/srv/data"}
	for _, c := range []struct {
		state           taskstate.State
		inherited, want []string
		isRebuild       bool
	}{
		{taskstate.Failed, nil, data, false},
		{taskstate.Rejected, nil, nil, false},
		{taskstate.Rejected, data, data, false},
		{taskstate.Running, nil, nil, true},
		{taskstate.Running, data, data, true},
	} {
		objs := svc(1, func(*swarm.ServiceSpec) {})
		for _, o := range objs {
			if r, ok := o.(*state.Revision); ok {
				r.Spec.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeBind, Source: data[0], Target: "/data"}}
				r.Run = &runspec.Spec{Binds: []runspec.Bind{{Target: "/data"}}}
			}
		}
		old := statetest.Task("a", "web", 1, "n1", statetest.Observed(c.state))
		old.Status.ContainerID, old.UsedBinds = "c1", c.inherited
		store := statetest.New(append(objs, statetest.Node("n1"), old)...)
		if c.isRebuild {
			store.Apply(state.Delete(state.KindNode, "n1"), state.Put(&state.Cluster{Rebuilding: true, FeatureLevel: state.Level}))
		}
		settle(t, store, "web")
		tasks := slices.Collect(store.View().TasksOfService("web"))
		i := slices.IndexFunc(tasks, func(t *state.Task) bool { return t.ID != old.ID })
		if i < 0 || !slices.Equal(tasks[i].UsedBinds, c.want) {
			t.Errorf("%+v: %v", c, describe(store.View(), "web"))
		}
	}
}

func TestRestoreEndsTheRestartDelay(t *testing.T) {
	waiting := statetest.Task("a", "web", 1, "n1", statetest.Observed(taskstate.Ready))
	waiting.Desired = taskstate.Ready
	waiting.StartAfter = time.Now().Add(24 * time.Hour)
	waiting.Volumes = []state.TaskVolume{{Source: "data", VolumeID: "v"}}
	held := &state.PersistentVolume{ID: "v", Name: "data", Held: true}
	store := statetest.New(append(svc(1, func(*swarm.ServiceSpec) {}), statetest.Node("n1"), held, waiting)...)
	settle(t, store, "web")
	tasks := slices.Collect(store.View().TasksOfService("web"))
	i := slices.IndexFunc(tasks, func(t *state.Task) bool { return t.ID != waiting.ID })
	if i < 0 || tasks[i].StartAfter.Equal(waiting.StartAfter) {
		t.Errorf("tasks: %v", describe(store.View(), "web"))
	}
}
