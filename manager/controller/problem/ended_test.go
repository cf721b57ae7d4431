package problem

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/timeline"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestEndedProblemsLastAWeekWithinABound(t *testing.T) {
	cluster := &state.Cluster{FeatureLevel: state.Level}
	cluster.ID = "cluster"
	draft := state.NewDraft(statetest.View(cluster))
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	round := func(open ...api.Problem) {
		t.Helper()
		now = now.Add(time.Minute)
		v := draft.View()
		if err := draft.Add(state.Stamp(v, append(pruneEnded(v, now), planStorage(v, open)...), 1, now)); err != nil {
			t.Fatal(err)
		}
	}
	counts := func() string {
		byStack := map[string]int{}
		for p := range draft.View().EndedProblems() {
			byStack[p.Problem.Stack]++
		}
		return fmt.Sprint(len(slices.Collect(draft.View().Problems())), " open, ended ", byStack)
	}
	round(api.Problem{ID: "quiet", Stack: "quiet", StartedAt: now})
	for range state.MaxEndedProblemsOfStack + 10 {
		round(api.Problem{ID: "noisy", Stack: "noisy", StartedAt: now})
		round()
	}
	round()
	if got := counts(); got != "0 open, ended map[noisy:200 quiet:1]" {
		t.Errorf("after many problems of one stack: %s", got)
	}
	now = now.Add(timeline.Retention)
	round()
	if got := counts(); got != "0 open, ended map[]" {
		t.Errorf("after a week: %s", got)
	}
}
