package manager

import (
	"fmt"
	"testing"
	"time"

	"shoal/api/timeline"
	"shoal/manager/plan/audit"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestAccessesDisplaceNoChange(t *testing.T) {
	cluster := &state.Cluster{FeatureLevel: state.Level}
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
	if v.AuditCount() != audit.MaxAccesses+1 || oldest.ID != "100005" {
		t.Errorf("%d records, the oldest access is %+v", v.AuditCount(), oldest)
	}
	if changes := planAccess(v, *oldest); len(changes) > 0 {
		t.Errorf("a repeated record makes %d changes", len(changes))
	}
}

func TestASuccessReplacesItsAttempt(t *testing.T) {
	store := statetest.New(&state.Cluster{FeatureLevel: state.Level})
	recent := recentAccesses{}
	start := time.Now()
	add := func(id string, after time.Duration, action string, topic timeline.Kind) state.Audit {
		record := state.Audit{ID: id, At: start.Add(after), Action: action, What: []string{action}, Topic: topic}
		if stored, isNew := recent.add(queuedAccess{record: record}); isNew {
			store.Apply(planAccess(store.View(), stored)...)
		}
		return record
	}
	failed := add("1", 0, "tried", "")
	add("2", time.Second, "tried", "")
	add("2", time.Second, "ran", timeline.Access)
	store.Apply(planAccess(store.View(), failed)...) // a late duplicate
	add("3", 2*sameAccess, "tried", "")
	got := ""
	for a := range store.View().Audits() {
		got += a.Action + ";"
	}
	if got != "ran;tried;" {
		t.Errorf("the log has %q", got)
	}
}
