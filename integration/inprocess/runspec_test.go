package inprocess

import (
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/integration/harness"
)

// post sends what Docker's client has no words for.
func (m *machine) post(path string, body any) {
	m.t.Helper()
	harness.Post(m.t, m.api, path, body)
}

// What docker run can say reaches the engines, and survives a client that does
// not know it; a gentle drain of a node never has fewer containers than asked.
func TestRunSpecReachesTheContainers(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 2)
	via := c.machines[0]
	via.post("/services/create", struct {
		swarm.ServiceSpec
		Run *runspec.Spec
	}{harness.Spec("web", 4, "serve"), &runspec.Spec{Privileged: true, ShmSize: 1 << 27, Pull: runspec.PullNever}})
	check := func(when string) {
		t.Helper()
		c.converged(via, "web", 4)
		for _, m := range c.machines {
			for _, running := range m.running() {
				if s, ok := m.engine.Spec(running.ID); ok && (!s.HostConfig.Privileged || s.HostConfig.ShmSize != 1<<27) {
					t.Errorf("%s: %s is made of %+v", when, running.Name, s.HostConfig)
				}
			}
		}
	}
	check("created")
	harness.Update(t, via.api, "web", func(s *swarm.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Env = []string{"A=1"}
		s.UpdateConfig = &swarm.UpdateConfig{Parallelism: 0, FailureAction: "pause", Order: "stop-first"}
	})
	harness.WaitFor(t, "the update", func() (string, bool) {
		s, _, err := via.api.ServiceInspectWithRaw(t.Context(), "web", swarm.ServiceInspectOptions{})
		if err != nil || s.UpdateStatus == nil {
			return fmt.Sprint(err), false
		}
		return s.UpdateStatus.Message, s.UpdateStatus.CompletedAt != nil
	})
	check("updated by a stock client")

	worker := c.machines[2]
	node, _, err := via.api.NodeInspectWithRaw(t.Context(), worker.id())
	if err != nil {
		t.Fatal(err)
	}
	node.Spec.Availability = swarm.NodeAvailabilityDrain
	via.post(fmt.Sprintf("/nodes/%s/update?version=%d&startFirst=true", node.ID, node.Version.Index), node.Spec)
	harness.WaitFor(t, "an empty node", func() (string, bool) {
		left, all := len(worker.running()), len(c.containers("web"))
		if all < 4 {
			t.Fatalf("%d containers while the node is drained", all)
		}
		return fmt.Sprintf("%d of %d left", left, all), left == 0
	})
	check("drained")
}
