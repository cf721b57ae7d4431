package control

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/enginelimit"
	"shoal/raftstore/state/statetest"
)

func TestLimitThatAnEngineDiscards(t *testing.T) {
	pi := statetest.Node("pi")
	pi.Description.Engine.Labels = map[string]string{enginelimit.Label: "memory,swap"}
	v := statetest.View(pi, statetest.Node("server"))
	for _, c := range []struct {
		limit            swarm.Limit
		constraint, want string
	}{
		{swarm.Limit{MemoryBytes: 1 << 30}, "", "cannot enforce its memory limit on node pi;"},
		{swarm.Limit{MemoryBytes: 1 << 30}, "node.hostname==server", ""},
		{swarm.Limit{NanoCPUs: 1e9}, "", ""},
	} {
		var spec api.ServiceSpec
		spec.TaskTemplate = swarm.TaskSpec{
			ContainerSpec: &swarm.ContainerSpec{Image: "web:1"},
			Resources:     &swarm.ResourceRequirements{Limits: &c.limit},
			Placement:     &swarm.Placement{Constraints: strings.Fields(c.constraint)},
		}
		if got := strings.Join(SpecWarnings(v, &spec), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
