//go:build docker

package executor

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/id"
	"shoal/internal/test/tiertest"
	"shoal/worker/engine"
	"shoal/worker/volume"
)

func TestDockerTasksWithVolumes(t *testing.T) {
	tiertest.FullOnly(t)
	d := newDockerRun(t)
	agent := volume.New(volume.Config{Engine: d.engine, Parent: t.TempDir(), TaskLabel: TaskLabel, Log: slog.Default()})
	d.halt()
	d.volumes = agent
	d.boot()
	l := volumespec.Location{ID: id.New(), EngineName: "shoal-test-" + id.New(), Driver: volumespec.Directory}
	t.Cleanup(func() {
		d.halt()
		ctx := context.WithoutCancel(t.Context())
		Purge(ctx, d.engine, d.cluster)
		agent.SetAside(ctx, l)
		agent.Delete(ctx, l)
	})
	task := func(create bool) assignment.Task {
		task := with(d.task("serve"), func(c *swarm.ContainerSpec) {
			c.Mounts = []mount.Mount{{Type: mount.TypeCluster, Source: "data{{.Task.Slot}}", Target: "/data"}}
			c.Healthcheck = &container.HealthConfig{Test: []string{"CMD", "/probe", "check", "ok"}, Interval: 200 * time.Millisecond, Retries: 10}
		})
		task.Volumes = []assignment.Volume{{Source: "data1", Location: l, Create: create, Exclusive: true}}
		return task
	}
	early, first, second := task(false), task(true), task(false)
	d.x.Set(set(early), true)
	if got := d.until(early.ID, taskstate.Rejected); !strings.Contains(got.Err, "volume data1 is lost") {
		t.Errorf("without its data: %+v", got)
	}
	d.x.Set(set(first), true)
	running := d.until(first.ID, taskstate.Running)

	// A restarted executor inspects the paused container, which the engine calls unhealthy.
	if err := d.engine.Pause(t.Context(), running.ContainerID); err != nil {
		t.Fatal(err)
	}
	if c, err := d.engine.Inspect(t.Context(), running.ContainerID); err != nil || c.Health != engine.Suspended {
		t.Fatalf("paused: %+v, %v", c, err)
	}
	d.halt()
	d.boot()
	first.Status = running
	d.x.Set(set(first, second), true)
	for waiting := false; !waiting; {
		d.mu.Lock()
		s, changed := d.seen[second.ID], d.changed
		d.mu.Unlock()
		if waiting = strings.Contains(s.Err, "waiting for container web.1."+first.ID); waiting {
			break
		} else if s.State > taskstate.Starting {
			t.Fatalf("the second task did not wait: %+v", s)
		}
		<-changed
	}
	if err := d.engine.Unpause(t.Context(), running.ContainerID); err != nil {
		t.Fatal(err)
	}
	d.until(first.ID, taskstate.Running)
	d.x.Set(set(second), true)
	if got := d.until(second.ID, taskstate.Running); got.Err != "" {
		t.Errorf("after the first task stopped: %+v", got)
	}
}
