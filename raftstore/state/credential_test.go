package state_test

import (
	"testing"
	"time"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestARestoreByTheLastReleaseSuspendsNothing(t *testing.T) {
	store := statetest.New(&state.Credential{ID: "ci", Hash: "1"})
	now := time.Now()
	store.Put(&state.Cluster{FeatureLevel: 5, Era: uint64(now.Unix()), RestoredAt: now})
	if v := store.View(); v.Cluster().SuspendsAccess() || v.IsSuspended(v.Credential("ci")) {
		t.Error("the upgrade suspends the credentials of a running cluster")
	}
}
