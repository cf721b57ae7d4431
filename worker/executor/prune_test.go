package executor

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/taskstate"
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

func TestRecreatedContainerIsNotAnOrphan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := onNetworks(t)
		h.fake.Fail("Start", 1, errdefs.ErrNotFound)
		h.fake.Delay("Start", auditPeriod*2/3) // the audit lists the new container during the second start
		h.x.Set(set(networked("t1", taskstate.Running)), true)
		h.after(time.Minute)
		h.want("t1", taskstate.Running, "")
		if got := h.fake.Calls("Remove"); got != 1 {
			t.Errorf("%d containers were removed, want only the first", got)
		}
	})
}
