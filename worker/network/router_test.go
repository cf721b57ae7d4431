package network

import (
	"net/netip"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/taskstate"
)

func TestOnlyRoutersFromBeforeTheDaemonAreRemembered(t *testing.T) {
	task := func(address string, c swarm.ContainerSpec) assignment.Task {
		return assignment.Task{
			Desired: taskstate.Running, Spec: &assignment.Spec{Task: swarm.TaskSpec{ContainerSpec: &c}},
			Networks: []assignment.TaskNetwork{{NetworkID: "back", Addrs: []netip.Prefix{prefix(address + "/24")}}},
		}
	}
	vpn := swarm.ContainerSpec{CapabilityAdd: []string{"CAP_NET_ADMIN"}}
	tasks := []assignment.Task{
		task("10.0.0.2", vpn),
		task("10.0.0.3", swarm.ContainerSpec{Sysctls: map[string]string{"net.ipv4.ip_forward": "1"}}),
		task("10.0.0.4", swarm.ContainerSpec{CapabilityAdd: []string{"CAP_NET_RAW"}}),
		task("10.0.0.5", vpn), // restarts
		task("10.0.0.6", vpn), // is new
	}
	bubble(t, func(t *testing.T, h *harness) {
		h.SetTasks(tasks[:4])
		h.SetTasks(tasks)
		_, _ = h.Attach(t.Context(), tasks[3]) // its network is unknown
		for i, task := range tasks {
			if got := h.isEarlierRouter(taskAddrs(task)); got != (i < 2) {
				t.Errorf("%v: router %t", taskAddrs(task), got)
			}
		}
	})
}
