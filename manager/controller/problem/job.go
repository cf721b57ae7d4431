package problem

import (
	"fmt"
	"iter"
	"time"

	"shoal/core/taskstate"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// blockedGrace leaves other jobs time to free what a job waits for.
const blockedGrace = 5 * time.Minute

func jobs(v *state.View) iter.Seq[*state.Service] {
	return func(yield func(*state.Service) bool) {
		for s := range v.Services() {
			if s.OneOff == nil && query.IsJob(s.Spec.Mode) && !yield(s) {
				return
			}
		}
	}
}

// failedJobs ends a problem only with a success, not with another attempt.
func failedJobs(f facts) (found []condition) {
	for s := range jobs(f.view) {
		key, name := "job/"+s.ID, s.Spec.Name
		counts := query.Deref(f.view.FailureCount(s.ID))
		if cause := query.JobFailure(f.view, s, f.now); cause != "" {
			found = append(found, condition{
				key: key, object: serviceObject(s), stack: stackOf(s), explain: true, variant: fmt.Sprint(counts.CrashedRevision),
				summary: "job " + name + " failed", cause: cause, fix: "shoal service failures --logs " + name,
			})
		} else if counts.Last.At.After(counts.LastSuccess) {
			found = append(found, unknown(key))
		}
	}
	return found
}

// blockedJobs finds runs that cannot start. They never fail, and make later runs wait or be skipped.
func blockedJobs(f facts) (found []condition) {
	for s := range jobs(f.view) {
		if s.Stopped {
			continue
		}
		var newest *state.Task
		var isRunning, isBlocked bool
		for t := range f.view.TasksOfService(s.ID) {
			if newest == nil || t.CreatedAt.After(newest.CreatedAt) {
				newest = t
			}
			runs := t.Status.State == taskstate.Running && !f.view.NodeGone(t.NodeID)
			isRunning = isRunning || runs
			isBlocked = isBlocked || cannotStart(f, t)
		}
		key, name := "job-start/"+s.ID, s.Spec.Name
		switch missing := control.MissingPredecessor(f.view, s); {
		case missing != "":
			found = append(found, condition{
				key: key, object: serviceObject(s), stack: stackOf(s), grace: serviceGrace, summary: "job " + name + " cannot start",
				cause: "it runs after job " + missing + ", which no longer exists", fix: "create that job again, or change the schedule of " + name,
			})
		case isRunning:
		case isBlocked:
			found = append(found, condition{
				key: key, object: serviceObject(s), stack: stackOf(s), explain: true, grace: blockedGrace, since: unplacedSince(f, s),
				summary: "job " + name + " cannot start", fix: "shoal why " + name,
			})
		case newest == nil || !newest.Status.HasContainer(): // its run was stopped or replaced before it began
			found = append(found, unknown(key))
		}
	}
	return found
}

func cannotStart(f facts, t *state.Task) bool {
	isDue := t.Desired >= taskstate.Running && t.Desired <= taskstate.Complete || t.Desired == taskstate.Ready && f.view.ReplacesStranded(t)
	isStuck := t.Status.Err != "" || t.NodeID == "" || f.now.Sub(t.CreatedAt) >= plannedGrace
	return isDue && t.Status.State < taskstate.Running && isStuck
}
