package executor

import (
	"cmp"
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine/enginetest"
)

func TestTaskContinuesACancelledPrepull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake()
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
		fake := enginetest.NewFake()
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

func TestPrepullWithPolicyNeverOnlyLooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.NewFake()
		fake.Publish("reg.example/app")
		h := newHarness(t, fake)
		lookup := assignment.Prepull{Image: "reg.example/app", Policy: runspec.PullNever}
		if err := h.x.Prepull(t.Context(), lookup); !errdefs.IsNotFound(err) || fake.Calls("Pull") > 0 {
			t.Errorf("%d pulls: %v", fake.Calls("Pull"), err)
		}
		err := h.x.Prepull(t.Context(), assignment.Prepull{Image: lookup.Image, Policy: runspec.PullMissing})
		if err = cmp.Or(err, h.x.Prepull(t.Context(), lookup)); err != nil {
			t.Error(err)
		}
	})
}
