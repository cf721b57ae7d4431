package inprocess

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/integration/harness"
)

// image answers for one image of the fake engine.
func (f *fakeStreams) image(ctx context.Context, w http.ResponseWriter, id, action string) {
	if _, err := f.engine.Image(ctx, id); err != nil {
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprintf(w, `{"message":"No such image: %s"}`, id)
		return
	}
	if action == "get" {
		_ = f.engine.Save(w, id) // the other node has gone, if it fails
		return
	}
	fmt.Fprintf(w, `{"Id":%q}`, id)
}

// An image that was built on a manager comes to all nodes, to one that joins
// later too, and goes on from node to node when the first ones are gone.
func TestImageWithoutARegistryReachesAllNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 6)
	via, late := c.machines[0], c.machines[5]
	via.init()
	for i, m := range c.machines[1:5] {
		m.join(via, []swarm.NodeRole{swarm.NodeRoleManager, swarm.NodeRoleManager, swarm.NodeRoleWorker, swarm.NodeRoleWorker}[i])
	}
	c.awaitNodes(via, 3, 2)
	id := c.machines[1].engine.Build("shop-web") // not where the service is asked for
	global := harness.Spec("web", 0, "serve")
	global.TaskTemplate.ContainerSpec.Image = "shop-web:latest"
	global.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
	via.post("/services/create", stackspec.Service{ServiceSpec: global, Run: &runspec.Spec{ImageID: id}})
	c.converged(via, "web", 5)
	for _, m := range c.machines[:5] {
		if got, err := m.engine.Image(t.Context(), "shop-web:latest"); err != nil || got.ID != id || m.engine.Calls("Load") > 1 {
			t.Errorf("%s has %v, %v after %d transfers", m.name, got, err, m.engine.Calls("Load"))
		}
	}

	// Where it was built it is lost, and the node with it.
	c.machines[1].stop()
	late.join(via, swarm.NodeRoleWorker)
	harness.WaitFor(t, "the late node to run it", func() (string, bool) {
		running := late.running()
		return fmt.Sprint(running), len(running) == 1
	})
}

// When no node has the image any more, the task says so, and what to do.
func TestImageThatIsLostIsReported(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 1)
	via := c.machines[0]
	id := via.engine.Build("shop-web")
	via.engine.Prune(id)
	s := harness.Spec("web", 1, "serve")
	s.TaskTemplate.ContainerSpec.Image = "shop-web:latest"
	s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
	via.post("/services/create", stackspec.Service{ServiceSpec: s, Run: &runspec.Spec{ImageID: id}})
	want := fmt.Sprintf("image shop-web:latest (%.19s) could not be transferred: no node has the image: rebuild it with 'shoal stack deploy' or push it to a registry", id)
	harness.WaitFor(t, "the task to say so", func() (string, bool) {
		tasks, err := via.api.TaskList(t.Context(), swarm.TaskListOptions{})
		if err != nil || len(tasks) == 0 {
			return fmt.Sprint(err), false
		}
		return tasks[0].Status.Err, tasks[0].Status.State == swarm.TaskStateRejected && tasks[0].Status.Err == want
	})
}
