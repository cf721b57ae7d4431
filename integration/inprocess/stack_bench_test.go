package inprocess

import (
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/integration/harness"
)

// BenchmarkStack: a stack of 200 services on three managers, from the request
// until each of its 400 tasks has a node; then the same deploy again.
func BenchmarkStack(b *testing.B) {
	c := form(b, 3, 0)
	via := c.machines[0]
	var large stackspec.Spec
	for i := range 200 {
		large.Services = append(large.Services, stackspec.Service{ServiceSpec: harness.Spec(fmt.Sprintf("big_%03d", i), 2, "serve")})
	}
	b.Run("deploy", func(b *testing.B) {
		for b.Loop() {
			via.deploy("big", stackspec.Deploy{Spec: large})
			harness.WaitFor(b, "400 tasks with a node", func() (string, bool) {
				tasks, err := via.api.TaskList(b.Context(), swarm.TaskListOptions{})
				n := 0
				for _, t := range tasks {
					if t.NodeID != "" && t.DesiredState == swarm.TaskStateRunning {
						n++
					}
				}
				return fmt.Sprint(n, err), n == 400
			})
			b.StopTimer()
			via.call("DELETE", "/shoal/v1/stacks/big", nil, nil)
			via.awaitStack("big", "")
			b.StartTimer()
		}
	})
	via.deploy("big", stackspec.Deploy{Spec: large})
	b.Run("again", func(b *testing.B) {
		for b.Loop() {
			via.deploy("big", stackspec.Deploy{Spec: large})
		}
	})
}
