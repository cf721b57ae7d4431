package executor

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine/enginetest"
)

// After a restart, the assigned status of a task can be older than its containers. They are
// adopted whether the assignment or the engine's listing arrives first.
func TestRestartAdoptsContainersOfOutdatedAssignments(t *testing.T) {
	tasks := map[string]assignment.Task{
		"one container": aTask("t1", taskstate.Running),
		"pod":           podTask(taskstate.Running, []runspec.Container{further("init", "exit", "0")}, []runspec.Container{further("proxy", "serve")}),
	}
	for kind, task := range tasks {
		for order, c := range map[string]struct {
			listDelay time.Duration
			complete  bool
		}{
			"assignment first":             {time.Minute / 4, true},
			"listing first":                {0, true},
			"listing first, partial tasks": {0, false},
		} {
			t.Run(kind+"/"+order, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					h := newHarness(t, enginetest.NewFake("probe"))
					h.x.Set(set(task), true)
					h.after(time.Second)
					before := h.last("t1")
					calls := func() int { return h.fake.Calls("Create") + h.fake.Calls("Start") + h.fake.Calls("Stop") }
					callsBefore := calls()
					h.halt()
					h.fake.Delay("List", c.listDelay)
					h.boot()
					h.after(0)
					h.x.Set(set(task), c.complete)
					h.after(time.Minute)
					h.want("t1", taskstate.Running, "")
					if got := h.last("t1"); !same(got, before) || calls() != callsBefore {
						t.Errorf("status %+v after %d calls that change containers, want %+v after none", got, calls()-callsBefore, before)
					}
				})
			})
		}
	}
}
