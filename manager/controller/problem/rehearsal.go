package problem

import (
	"time"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// rehearsalTime is for how long a failed rehearsal is a problem if no deploy follows. Nothing else would end it.
const rehearsalTime = 24 * time.Hour

// failedRehearsals finds the stacks whose last deploy was stopped by its rehearsal. A Git source reports its own.
func failedRehearsals(f facts) (found []condition) {
	newest := map[string]*state.Rehearsal{}
	for r := range f.view.Rehearsals("") {
		other := newest[r.Status.Stack]
		if !r.IsDryRun && (other == nil || r.Status.StartedAt.After(other.Status.StartedAt)) {
			newest[r.Status.Stack] = r
		}
	}
	for stack, r := range newest {
		hasStopped := r.Status.Result == stackspec.RehearsalFailed || r.Status.Result == stackspec.RehearsalInconclusive
		isCurrent := query.Deref(f.view.Stack(stack)).Revision == r.BaseRevision && f.now.Sub(r.Status.EndedAt) < rehearsalTime
		isOfGit := query.Deref(f.view.GitSource(stack)).Status.Deploy.Rehearsal == r.Status.ID
		if !hasStopped || !isCurrent || isOfGit {
			continue
		}
		found = append(found, condition{
			key: "rehearsal/" + stack, object: api.ProblemObject{Type: api.ObjectStack, Name: stack}, stack: stack, at: r.Status.EndedAt,
			summary: "a deploy of stack " + stack + " was stopped by its rehearsal", cause: r.Status.Message, fix: "shoal history " + stack,
		})
	}
	return found
}
