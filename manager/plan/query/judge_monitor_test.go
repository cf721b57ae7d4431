package query

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/converge"
	"shoal/internal/backoff"
	"shoal/raftstore/state/statetest"
)

func TestMonitorPeriodIsWaitedForOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service, revision := statetest.Service("web", 1)
		store := statetest.New(service, revision, statetest.Node("n1"), statetest.Task("t1", "web", 1, "n1"))
		putAfter := func(d time.Duration, completedAt time.Time) (converged bool) {
			_ = backoff.Pause(t.Context(), d)
			next := *store.View().Service("web")
			next.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateCompleted, CompletedAt: &completedAt}
			store.Put(&next)
			progress, _ := Judge(store.View(), store.View().Service("web"), time.Now())
			return progress.Converged
		}
		if putAfter(time.Second, time.Now().Add(time.Second)) {
			t.Error("an update that completes early has shortened the monitor period")
		}
		completedAt := time.Now().Add(converge.DefaultMonitor)
		if !putAfter(converge.DefaultMonitor, completedAt) {
			t.Error("the completion of the update has restarted the monitor period")
		}
		if putAfter(time.Minute, completedAt) {
			t.Error("a later change has not restarted the monitor period")
		}
	})
}
