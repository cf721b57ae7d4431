//go:build docker

package volume

import (
	"fmt"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// healthChecksBetweenSnapshots pauses a task more often than its check is due.
func healthChecksBetweenSnapshots(t *testing.T, s *harness.Site) {
	tiertest.FullOnly(t)
	h := s.Host(1)
	file := writeTo(t, t.TempDir(), "compose.yaml", `
services:
  app:
    image: `+harness.Image+`
    healthcheck: {test: [CMD, /bin/cat, /data/healthy], interval: 15s, retries: 1}
    volumes: [data:/data]
volumes:
  data:
    x-claim: {access: single-writer, snapshots: {every: 10s, keep: 2}}
`)
	harness.Shoal(t, h, "stack", "deploy", "--detach", "--resolve-image", "never", "-c", file, "shop")
	var data string
	harness.WaitFor(t, "the container", func() (string, bool) {
		ids, err := s.Running(t, "shop_app", h)
		if len(ids) == 1 {
			data = "/proc/" + harness.EngineDocker(t, h, "inspect", "-f", "{{.State.Pid}}", ids[0]) + "/root/data"
		}
		return fmt.Sprint(ids, err), data != ""
	})
	harness.OnHost(t, h, "touch %s/healthy", data)
	first := s.Converged(t, h, "shop_app", 1)[0]
	harness.AwaitOutput(t, h, "volume snapshot ls", "shop_data")

	harness.OnHost(t, h, "rm %s/healthy", data)
	harness.WaitFor(t, "the task to be replaced", func() (string, bool) {
		tasks, err := harness.TasksOf(t, s.API[h], "shop_app")
		return fmt.Sprint(len(tasks), err), slices.ContainsFunc(tasks, func(t swarm.Task) bool { return t.ID != first.ID })
	})
	got, _, err := s.API[h].TaskInspectWithRaw(t.Context(), first.ID)
	harness.Must(t, err)
	if got.Status.State != swarm.TaskStateFailed {
		t.Errorf("the first task is %s", got.Status.State)
	}
	harness.Contains(t, got.Status.Err, "unhealthy container")
}
