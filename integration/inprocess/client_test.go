package inprocess

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/runspec"
	"shoal/integration/harness"
)

func TestTypedClient(t *testing.T) {
	t.Parallel()
	m, ctx := form(t, 1, 0).machines[0], t.Context()
	c, err := client.New(client.Config{Host: "unix://" + m.socket()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	spec := api.ServiceSpec{Run: &runspec.Spec{ShmSize: 1 << 20}, Rebalance: new("off")}
	spec.Name, spec.TaskTemplate.ContainerSpec = "web", &swarm.ContainerSpec{Image: harness.Image}
	for range 2 {
		if _, err := c.CreateService(client.WithRequestID(ctx, "create-web"), spec); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.CreateService(ctx, spec); !errdefs.IsConflict(err) {
		t.Errorf("duplicate service: %v", err)
	}
	m.typed("", "service", "scale", "-d", "web=2")
	if s, _, err := c.InspectService(ctx, "web", swarm.ServiceInspectOptions{}); err != nil || s.Spec.Run == nil || s.Spec.Rebalance == nil {
		t.Errorf("extensions after scaling: %+v, %v", s.Spec, err)
	}
	if v, err := c.Version(ctx); err != nil || v.NodeID != m.id() {
		t.Errorf("version: %+v, %v", v, err)
	}
	errOf := func(_ any, err error) error { return err }
	for name, err := range map[string]error{
		"swarm":       errOf(c.InspectSwarm(ctx)),
		"nodes":       errOf(c.ListNodes(ctx, swarm.NodeListOptions{})),
		"attachments": errOf(c.ListAttachments(ctx, "")),
		"audit":       errOf(c.Audit(ctx, 0)),
		"join token":  errOf(c.JoinToken(ctx, swarm.NodeRoleWorker, time.Hour)),
		"livez":       c.Livez(ctx),
		"metrics":     c.Metrics(ctx, io.Discard),
		"profile":     c.Profile(ctx, "heap", 0, io.Discard),
	} {
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCLIWaitsForARunOnceService(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 0)
	m := c.machines[0]
	m.typed("", "service", "create", "-d", "--no-resolve-image", "--name=once", "--restart-condition=none", "--update-monitor=1ms", harness.Image)
	awaitState := func(want swarm.TaskState) {
		harness.WaitFor(t, "a task that is "+string(want), func() (string, bool) {
			tasks, err := m.api.TaskList(t.Context(), swarm.TaskListOptions{})
			return fmt.Sprint(tasks, err), len(tasks) == 1 && tasks[0].Status.State == want
		})
	}
	awaitState(swarm.TaskStateRunning)
	m.engine.Kill(c.containers("once")[0], 0, false)
	awaitState(swarm.TaskStateComplete)
	if out := m.typed("", "service", "update", "--wait-timeout=2m", "once"); !strings.Contains(out, "converged") {
		t.Errorf("output: %s", out)
	}
}
