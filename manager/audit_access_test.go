package manager

import (
	"fmt"
	"testing"
	"time"

	"shoal/api/timeline"
	"shoal/manager/internal/rules/audit"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestAccessesDisplaceNoChangeAndNeedNoNewLevel(t *testing.T) {
	cluster := &state.Cluster{FeatureLevel: state.LevelTimeline - 1}
	cluster.ID = "cluster"
	store := statetest.New(cluster, &state.Audit{ID: "0", Call: "POST /services/create"})
	for i := range audit.MaxAccesses + 5 {
		record := state.Audit{ID: fmt.Sprintf("1%05d", i), Call: "POST /containers/web/exec", Action: "ran sh", Topic: timeline.Access, At: time.Now()}
		if err := store.Update(t.Context(), func(v *state.View) ([]state.Change, error) { return planAccess(v, record), nil }); err != nil {
			t.Fatal(err)
		}
	}
	v := store.View()
	oldest := audit.Accesses(v)[0]
	if v.AuditCount() != audit.MaxAccesses+1 || oldest.ID != "100005" || state.Put(oldest).Needs() != 1 {
		t.Errorf("%d records, the oldest access is %+v", v.AuditCount(), oldest)
	}
	if changes := planAccess(v, *oldest); len(changes) > 0 {
		t.Errorf("a repeated record makes %d changes", len(changes))
	}
}
