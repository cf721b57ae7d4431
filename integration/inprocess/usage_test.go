package inprocess

import (
	"fmt"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/usage"
	"shoal/integration/harness"
)

func TestUsageThroughTheAPI(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 1)
	manager, worker := c.machines[0], c.machines[1]
	web := harness.Spec("web", 1, "serve")
	web.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.role==worker"}}
	web.TaskTemplate.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{NanoCPUs: 1e9}}
	harness.Create(t, manager.api, web)
	api, err := client.New(client.Config{Host: "unix://" + manager.socket()})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	harness.WaitFor(t, "the usage of the service", func() (string, bool) {
		for _, container := range worker.engine.Containers() {
			worker.engine.SetUsage(container.ID, 5e8, 64<<20)
		}
		got, err := api.ServiceUsage(t.Context(), "web")
		return fmt.Sprintf("%+v %v", got, err), err == nil && got[0].Mean != nil && got[0].Mean.MemoryBytes == 64<<20 && got[0].Mean.NanoCPUs > 2e8
	})
	nodes, err := api.NodeUsage(t.Context(), worker.name)
	if err != nil || nodes[0].Used == nil || nodes[0].Used.MemoryBytes != 64<<20 || nodes[0].Reserved != (usage.Amount{NanoCPUs: 1e9}) {
		t.Errorf("node: %+v, %v", nodes, err)
	}
	harness.Scale(t, manager.api, "web", 0)
	history, err := api.ServiceUsageHistory(t.Context(), "web")
	if err != nil || len(history.Series) != 1 || history.Series[0].NodeID != worker.id() || len(history.Missing) > 0 {
		t.Errorf("history: %+v, %v", history, err)
	}
	if _, err := api.NodeUsageHistory(t.Context(), "nosuch"); !errdefs.IsNotFound(err) {
		t.Errorf("history of an unknown node: %v", err)
	}
	worker.stop()
	history, err = api.ServiceUsageHistory(t.Context(), "web")
	if err != nil || len(history.Missing) != 1 || history.Missing[0].Name != worker.name {
		t.Errorf("history without the worker: %+v, %v", history, err)
	}
}
