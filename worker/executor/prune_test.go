package executor

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/taskstate"
)

func TestPrunedTaskIsCreatedAgainOnce(t *testing.T) {
	for failures, want := range map[int]taskstate.State{1: taskstate.Running, 2: taskstate.Failed} {
		synctest.Test(t, func(t *testing.T) {
			h, _ := onNetworks(t)
			h.fake.Fail("Start", failures, errdefs.ErrNotFound)
			h.x.Set(set(networked("t1", taskstate.Running)), true)
			h.after(time.Second)
			if got := h.last("t1"); got.State != want || len(h.containers()) != 1 || h.fake.Calls("Start") != 2 {
				t.Errorf("after %d failures: %+v with %d containers, want %s", failures, got, len(h.containers()), want)
			}
		})
	}
}
