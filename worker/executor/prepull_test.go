package executor

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/assignment"
	"shoal/internal/taskstate"
	"shoal/worker/engine"
)

func TestTaskContinuesACancelledPrepull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := engine.NewFake()
		fake.Publish("reg.example/app")
		fake.Delay("Pull", 10*time.Second)
		h := newHarness(t, fake)
		ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
		defer cancel()
		go h.x.Prepull(ctx, assignment.Prepull{Image: "reg.example/app"})
		h.after(7 * time.Second)
		h.x.Set(set(imageTask("t1", "reg.example/app", "")), true)
		h.after(4 * time.Second)
		h.want("t1", taskstate.Running, "")

		h.after(time.Minute)
		err := h.x.Prepull(t.Context(), assignment.Prepull{Image: "reg.example/app"})
		if err != nil || fake.Calls("Pull") != 1 {
			t.Errorf("%d pulls, want 1: %v", fake.Calls("Pull"), err)
		}
	})
}

func TestPrepullsDoNotDelayTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := engine.NewFake()
		fake.Publish("reg.example/app")
		fake.Delay("Pull", 10*time.Second)
		h := newHarness(t, fake)
		for i := range 2 * parallelPulls {
			go h.x.Prepull(t.Context(), assignment.Prepull{Image: fmt.Sprint("reg.example/other", i)})
		}
		h.after(0)
		h.x.Set(set(imageTask("t1", "reg.example/app", "")), true)
		h.after(11 * time.Second)
		h.want("t1", taskstate.Running, "")
	})
}
