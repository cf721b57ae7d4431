package executor

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/core/taskstate"
	"shoal/worker/engine/enginetest"
)

func TestKilledChildrenAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, enginetest.NewFake("probe"))
		h.x.Set(set(aTask("a", taskstate.Running)), true)
		h.after(time.Second)
		container := h.containers()[0]
		kill := func() { h.x.inbox.add(func(n *news) { n.oomKills = append(n.oomKills, keyOf(container.Labels)) }) }
		want := func(wait time.Duration, kills int) {
			t.Helper()
			h.after(wait)
			if got := h.last("a").OOMKills; got != kills {
				t.Errorf("got %d kills, want %d", got, kills)
			}
		}
		kill()
		want(5*time.Second, 1)
		kill()
		kill()
		want(5*time.Second, 1)
		want(2*time.Minute, 3)

		kill() // of the main process, whose exit reports it
		h.fake.Kill(container.ID, 137, true)
		want(2*time.Minute, 3)
	})
}
