package problem

import (
	"time"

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
		c := ofStack(stack, "rehearsal/"+stack)
		c.at = r.Status.EndedAt
		c.summary = "a deploy of stack " + stack + " was stopped by its rehearsal"
		c.cause = r.Status.Message
		c.fix = "shoal history " + stack
		found = append(found, c)
	}
	return found
}

// failedClones finds the clones that lack their data or its preparation. The key replaces the problem of their failed deploy.
func failedClones(f facts) (found []condition) {
	for clone := range f.view.Clones() {
		stack := f.view.Stack(clone.Stack)
		if clone.Phase != stackspec.CloneFailed || stack == nil || stack.Going() {
			continue
		}
		c := ofStack(clone.Stack, "deploy/"+state.StackSubject(clone.Stack))
		c.summary = "stack " + clone.Source + " could not be cloned as " + clone.Stack
		c.cause = clone.Message
		c.fix = cloneCommand(clone) + ` # after a correction; or run "shoal stack rm --volumes ` + clone.Stack + `"`
		found = append(found, c)
	}
	return found
}

// cloneCommand repeats the request of a clone. Its hosts are kept without a flag.
func cloneCommand(clone *state.Clone) string {
	command := "shoal clone"
	if clone.Backup != "" {
		command += " --backup " + clone.Backup
	}
	if clone.SkipsJobs {
		command += " --skip-jobs"
	}
	return command + " " + clone.Source + " " + clone.Stack
}
