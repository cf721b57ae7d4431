package inprocess

import (
	"testing"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
)

func TestNewLeaderDoesNotReuseAReleasedVirtualIP(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 0)
	leader, survivor := c.leader(c.machines[0]), c.machines[1]
	if survivor == leader {
		survivor = c.machines[0]
	}
	if _, err := survivor.api.NetworkCreate(t.Context(), "front", network.CreateOptions{Driver: "overlay"}); err != nil {
		t.Fatal(err)
	}
	virtualIP := func(name string) string {
		s := harness.Spec(name, 0)
		s.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "front"}}
		harness.Create(t, survivor.api, s)
		service, _, err := survivor.api.ServiceInspectWithRaw(t.Context(), name, swarm.ServiceInspectOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return service.Endpoint.VirtualIPs[0].Addr
	}
	released := virtualIP("api")
	if err := survivor.api.ServiceRemove(t.Context(), "api"); err != nil {
		t.Fatal(err)
	}
	leader.stop()
	if virtualIP("admin") == released {
		t.Errorf("admin received %s, which api has just released", released)
	}
}
