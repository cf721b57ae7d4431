package executor

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

func gpuTask(id string, gpus ...string) assignment.Task {
	t := aTask(id, taskstate.Running)
	for _, name := range gpus {
		t.GenericResources = append(t.GenericResources, swarm.GenericResource{NamedResourceSpec: &swarm.NamedGenericResource{Kind: "gpu", Value: name}})
	}
	return t
}

func TestNamedResourceWaitsForAForgottenContainer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		h.x.Set(set(gpuTask("old", "a")), true)
		h.after(time.Second)
		h.halt()
		h.boot()
		tasks := set(gpuTask("new", "a"), gpuTask("other", "b"))
		h.x.Set(tasks, false)
		h.after(time.Minute)
		h.want("new", taskstate.Starting, "gpu=a is in use until container web.1.old has stopped")
		h.want("other", taskstate.Running, "")
		h.x.Set(tasks, true)
		h.after(time.Minute)
		h.want("new", taskstate.Running, "")
	})
}

func TestContainersOfATaskDivideItsGPUs(t *testing.T) {
	one := runspec.Resources{DeviceRequests: []container.DeviceRequest{{Count: 1, Capabilities: [][]string{{"gpu"}}}}}
	task := gpuTask("t", "a", "b")
	task.Spec.Run = &runspec.Spec{Resources: one, Sidecars: []runspec.Container{{Name: "sidecar", Resources: one}}}
	for r, want := range map[role]string{roleInit: "a", roleMain: "a", roleSidecar: "b"} {
		s := engine.Spec{Config: &container.Config{Labels: map[string]string{}}, HostConfig: &container.HostConfig{}}
		s.HostConfig.DeviceRequests = one.DeviceRequests
		order{owner: task, role: r, name: string(r)}.assignResources(&s)
		if got := s.HostConfig.DeviceRequests; len(got) != 1 || strings.Join(got[0].DeviceIDs, ",") != want {
			t.Errorf("%q has %+v, want GPU %s", r, got, want)
		}
	}
}
