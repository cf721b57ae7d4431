package orchestrator

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestWaitOfNamesTheClosedGate(t *testing.T) {
	type scene struct {
		service   *state.Service
		revision  *state.Revision
		old, next *state.Task
	}
	now := time.Now()
	identity := func(s scene) { s.revision.Run = &runspec.Spec{Identity: "web"} }
	depends := func(s scene) { s.service.DependsOn = []api.Dependency{{Service: "db", Condition: api.Started}} }
	stops := func(s scene) { s.old.Desired = taskstate.Shutdown }
	delayed := func(s scene) { s.next.StartAfter = now.Add(time.Second) }
	ended := func(s scene) { s.old.Status.State = taskstate.Shutdown }
	down := func(s scene) { s.old.NodeID = "down" }
	budget := func(s scene) {
		s.service.Scheduling = &schedspec.Policy{Disruption: &schedspec.Budget{MinAvailable: "1"}}
	}
	recreate := func(s scene) { s.service.Scheduling, s.old.Slot = &schedspec.Policy{Recreate: true}, 2 }
	volume := func(s scene) {
		s.revision.Spec.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "data", Target: "/data"}}
	}
	for name, c := range map[string]struct {
		changes []func(scene)
		want    Reason
	}{
		"nothing":                  {[]func(scene){stops, ended}, NoWait},
		"restart delay":            {[]func(scene){stops, ended, delayed}, WaitDelay},
		"previous task":            {[]func(scene){stops}, WaitPrevious},
		"another slot":             {[]func(scene){stops, recreate}, WaitRecreate},
		"another slot has ended":   {[]func(scene){stops, recreate, ended}, NoWait},
		"down node":                {[]func(scene){stops, down}, NoWait},
		"ordinal on a down node":   {[]func(scene){stops, down, identity}, WaitOrdinal},
		"volume":                   {[]func(scene){stops, volume}, WaitVolume},
		"dependency":               {[]func(scene){stops, ended, depends}, WaitDependency},
		"dependency of an ordinal": {[]func(scene){identity, depends}, WaitDependency},
		"budget of an ordinal":     {[]func(scene){identity, budget}, WaitBudget},
	} {
		_, first := statetest.Service("web", 2)
		s := scene{
			old:  statetest.Task("old", "web", 1, "n1"),
			next: statetest.Task("next", "web", 1, "n1", statetest.Desired(taskstate.Ready), statetest.Observed(taskstate.Ready), rev(2)),
		}
		s.service, s.revision = statetest.Service("web", 2, image("web:2"))
		s.service.Revision, s.revision.Number, s.next.CreatedAt = 2, 2, now
		for _, change := range c.changes {
			change(s)
		}
		v := statetest.View(&state.Cluster{FeatureLevel: state.Level}, statetest.Node("n1"), statetest.Node("down", statetest.Down),
			s.service, first, s.revision, s.old, s.next)
		if got := WaitOf(v, v.Task("next"), now); got.Reason != c.want {
			t.Errorf("%s: %+v, want reason %d", name, got, c.want)
		}
	}
}
