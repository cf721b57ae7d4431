package volume_test

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestOverlappingRunsTakeTurnsOnAVolume(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("job", mounts("data"), func(s *swarm.ServiceSpec) {
			s.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{}}
			s.Labels[jobspec.Label] = "@daily; overlap=allow"
		})
		id := c.store.View().ServiceByName("job").ID
		running := func(runID string, number uint64) *state.JobRun {
			return &state.JobRun{ID: runID, ServiceID: id, Number: number, Revision: 1, Status: jobspec.Status{State: jobspec.Running}}
		}
		c.store.Put(&state.Job{ServiceID: id, NextNumber: 3}, running("first", 1))
		c.settle()
		// A retry is held back like a replacement, which may be placed on a volume that is in use.
		retry := statetest.Task("retry", id, 0, "", statetest.Desired(taskstate.Ready), statetest.Observed(taskstate.Pending))
		retry.JobIteration, retry.StartAfter = &swarm.Version{Index: 2}, time.Now().Add(time.Second)
		c.store.Put(running("second", 2), retry)
		c.settle()
		if got := c.store.View().Task("retry").Status; !strings.Contains(got.Err, "is in use until") {
			t.Errorf("the task of the second run is %v: %s", got.State, got.Err)
		}
	})
}

func TestJobReturnsToItsVolume(t *testing.T) {
	run(t, func(c *cluster) {
		job := func(s *swarm.ServiceSpec) { s.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{}} }
		complete := func() (node string) {
			for task := range c.store.View().Tasks() {
				if next := *task; task.Status.State == taskstate.Running {
					c.locked(func() { c.containers[task.ID].running = false })
					node, next.Status.State = task.NodeID, taskstate.Complete
					c.store.Put(&next)
				}
			}
			c.settle()
			return node
		}
		c.create("ledger", job, mounts("data"), on("h3"))
		complete()
		if got := c.volume("data").Services; len(got) != 1 {
			t.Errorf("between runs, the volume is used by %q", got)
		}
		c.refused(c.delete("volumes/data"), "in use by service ledger")

		c.locked(func() { c.put(address{"h1", "data"}); c.put(address{"h2", "data"}) })
		c.settle()
		c.update("ledger", anywhere, force)
		if node := complete(); node != "h3" {
			t.Errorf("the second run was on %q, want h3", node)
		}
		c.ok(c.delete("volumes/data@h1"))
	})
}
