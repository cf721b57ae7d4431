package problem

import (
	"slices"
	"time"

	"shoal/api"
	"shoal/api/timeline"
	"shoal/raftstore/state"
)

// planEnd replaces a stored problem with the record of its end.
func planEnd(p api.Problem) []state.Change {
	changes := []state.Change{state.Delete(state.KindProblem, p.ID)}
	if !p.IsFault() { // history has only faults
		return changes
	}
	p.Fix = "" // an outdated command can do harm
	return append(changes, state.Put(&state.EndedProblem{Problem: p}))
}

// pruneEnded removes the ended problems that are too old or too many.
func pruneEnded(v *state.View, now time.Time) (changes []state.Change) {
	newestFirst := slices.SortedStableFunc(v.EndedProblems(), func(a, b *state.EndedProblem) int { return b.UpdatedAt.Compare(a.UpdatedAt) })
	kept := 0
	keptOfStack := map[string]int{}
	for _, p := range newestFirst {
		isExcess := kept == state.MaxEndedProblems || keptOfStack[p.Problem.Stack] == state.MaxEndedProblemsOfStack
		if isExcess || now.Sub(p.UpdatedAt) >= timeline.Retention {
			changes = append(changes, state.Delete(state.KindEndedProblem, p.Key()))
			continue
		}
		kept++
		keptOfStack[p.Problem.Stack]++
	}
	return changes
}
