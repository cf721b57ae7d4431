package query

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestCrashesOfAnEarlierVersionDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		deployed := time.Now()
		service, revision := statetest.Service("web", 1)
		store := statetest.New(service, revision)
		later := deployed.Add(time.Minute)
		for first, want := range map[time.Time]bool{deployed.Add(-time.Minute): false, deployed.Add(time.Second): true} {
			store.Put(&state.FailureCount{Subject: "web", Crashes: []time.Time{first, later, later}, CrashedRevision: service.Revision})
			if got := FailureSummary(store.View(), service, later).Crashing; got != want {
				t.Errorf("first crash %s after the deploy: crashing is %t", first.Sub(deployed), got)
			}
		}
	})
}
