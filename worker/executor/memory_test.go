package executor

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

func TestKillOfATaskWithAMemoryLimit(t *testing.T) {
	const killed = "task: non-zero exit (137)"
	for name, c := range map[string]struct {
		event func(h *harness, containerID string)
		err   string
	}{
		"flagged":      {func(h *harness, id string) { h.fake.Kill(id, 137, true) }, killed + ": out of memory"},
		"not flagged":  {func(h *harness, id string) { h.fake.Kill(id, 137, false) }, killed + ": probably out of memory"},
		"other signal": {func(h *harness, id string) { h.fake.Kill(id, 143, false) }, "task: non-zero exit (143)"},
		"unhealthy":    {func(h *harness, id string) { h.fake.SetHealth(id, engine.Unhealthy) }, killed + ": dockerexec: unhealthy container"},
		"engine restart": {func(h *harness, _ string) {
			h.fake.Down(true)
			h.after(time.Second)
			h.fake.Down(false)
		}, killed},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, task := newHarness(t, enginetest.NewFake("probe")), aTask("t1", taskstate.Running, "ignore")
				task.Spec.Task.Resources = &swarm.ResourceRequirements{Limits: &swarm.Limit{MemoryBytes: 24 << 20}}
				h.x.Set(set(task), true)
				h.after(0)
				c.event(h, h.last("t1").ContainerID)
				h.after(time.Minute)
				if got := h.last("t1"); got.State != taskstate.Failed || got.Err != c.err {
					t.Errorf("%s: %q, want %q", got.State, got.Err, c.err)
				}
			})
		})
	}
}
