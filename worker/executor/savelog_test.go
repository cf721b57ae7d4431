package executor

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/taskstate"
	"shoal/worker/engine/enginetest"
)

func TestAContainerStaysUntilItsLogIsSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var canSave atomic.Bool
		h := newHarness(t, enginetest.NewFake("probe"))
		h.halt()
		h.saveLog = func(context.Context, string) error {
			if !canSave.Load() {
				return errdefs.ErrUnavailable
			}
			return nil
		}
		h.boot()
		h.x.Set(set(aTask("t1", taskstate.Running, "serve")), true)
		h.after(time.Second)
		h.want("t1", taskstate.Running, "")
		h.x.Set(set(), true)
		h.after(time.Minute)
		if len(h.containers()) != 1 {
			t.Fatal("the container was removed with its log")
		}
		canSave.Store(true)
		h.after(time.Minute)
		if len(h.containers()) != 0 {
			t.Error("the removal was not tried again")
		}
	})
}
