package problem

import (
	"time"

	"shoal/api/gitspec"
	"shoal/manager/controller/gitsource"
	"shoal/raftstore/state"
)

// unreadableGrace outlasts the usual outage of a Git server, in which the stack keeps running.
const unreadableGrace = 15 * time.Minute

func ofSource(s *state.GitSource, key string) condition {
	return ofStack(s.Spec.Stack, key)
}

// refusedCommits has the key of failedDeploys, so that one good commit ends both.
func refusedCommits(f facts) (found []condition) {
	for s := range f.view.GitSources() {
		failure := s.Status.Failure
		c := ofSource(s, "deploy/"+state.StackSubject(s.Spec.Stack))
		switch {
		case !s.Confirmed:
		case failure.Commit.Hash != "":
			c.summary = "commit " + failure.Commit.Short() + " was not deployed to stack " + s.Spec.Stack
			c.cause = failure.Error
			c.fix = "push a correction; if the cause was in the cluster, run shoal git sync " + s.Spec.Stack
			c.at = failure.Since
			found = append(found, c)
		case failure.Error != "", s.Status.Deploy.Outcome == gitspec.Deploying:
			found = append(found, unknown(c.key))
		}
	}
	return found
}

// failingSources finds those that would not deploy the next push.
func failingSources(f facts) (found []condition) {
	for s := range f.view.GitSources() {
		stack := s.Spec.Stack
		failure := s.Status.Failure
		c := ofSource(s, "git/"+stack)
		c.summary = "stack " + stack + " no longer follows its Git repository"
		absence := f.gitContacts.Absence(f.view, s)
		fault := gitsource.FaultOf(f.view, s)
		if fault == nil && absence != nil && absence.Overdue {
			fault = gitsource.AbsenceFault(f.view, s, absence)
		}
		switch {
		case gitsource.AwaitsReview(f.view, s):
			c.cause = "the source was paused when the cluster was restored or recovered"
			c.fix = "shoal git resume " + stack + " # deploys the newest commit; to keep the pause, run shoal git pause " + stack
		case s.Paused != "":
			continue
		case fault != nil:
			c.variant = "task"
			c.cause = fault.Cause
			c.fix = fault.Fix
		case s.Confirmed && failure.Error != "" && failure.Commit.Hash == "":
			c.cause = failure.Error
			c.fix = "shoal git sync " + stack + " # after checking the server, the branch and the credentials"
			c.variant = "repository"
			c.grace = unreadableGrace
			c.since = failure.Since
		case absence != nil:
			c = unknown(c.key)
		default:
			continue
		}
		found = append(found, c)
	}
	return found
}

// failedCommit returns the commit whose deploy has left a revision of a stack or release failed, or "".
func failedCommit(v *state.View, stack string, revision uint64) string {
	if s := v.GitSource(stack); s != nil && s.Status.Deploy.Revision == revision {
		return s.Status.Deploy.Commit.Short()
	}
	return ""
}

// commitAdvice says what deploys a stack again whose commit has failed.
func commitAdvice(v *state.View, stack string) string {
	push := "push a correction"
	if len(gitsource.Present(v, v.GitSource(stack)).Deploy.MissingImages) > 0 {
		push += " or the missing image"
	}
	return push + `, or run "shoal git sync ` + stack + `"`
}

func deploysLaterCommit(v *state.View, stack string, revision uint64) bool {
	s := v.GitSource(stack)
	return s != nil && s.Status.Deploy.Outcome == gitspec.Deploying && s.Status.Deploy.Revision > revision
}
