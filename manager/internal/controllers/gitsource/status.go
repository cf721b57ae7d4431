package gitsource

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/appspec"
	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/lazyregexp"
	"shoal/internal/plain"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

const (
	maxSubjectBytes = 200
	maxErrorBytes   = 2000
	maxWarnings     = 20
	maxWarningBytes = 500
)

func isRemoved(v *state.View, stack string) bool {
	s := v.Stack(stack)
	return s == nil || s.Phase == stackspec.Removing
}

// pauseOf returns why a source is paused, also before the controller has stored that, or "".
func pauseOf(v *state.View, s *state.GitSource) string {
	switch {
	case s.Paused != "":
		return s.Paused
	case s.Epoch != v.Cluster().Era:
		return afterRecovery
	case s.Status.Live.Hash != "" && isRemoved(v, s.Spec.Stack): // also by "docker stack rm"
		return stackRemoved
	}
	return ""
}

// AwaitsReview reports whether a recovery of the cluster has paused a source, and no user has looked at it since.
func AwaitsReview(v *state.View, s *state.GitSource) bool { return pauseOf(v, s) == afterRecovery }

// inProgress returns what a stack is in the middle of, or "".
func inProgress(v *state.View, stack string) string {
	if r := v.Release(stack); r != nil && !r.Operation.Done() {
		return "the " + string(r.Operation.Type) + " in progress"
	}
	switch query.Deref(v.Stack(stack)).Phase {
	case stackspec.Deploying:
		return "the deploy in progress"
	case stackspec.RollingBack:
		return "the rollback in progress"
	case stackspec.Removing:
		return "the removal of the stack"
	default:
		return ""
	}
}

// unpromotedService returns a service of a stack whose canary or blue-green update is not complete, or "".
func unpromotedService(v *state.View, stack string) string {
	for service := range v.ServicesOfStack(stack) {
		if service.Rollout.Pending() {
			return service.Spec.Name
		}
	}
	return ""
}

// waitsFor returns what must end before the next commit is deployed, or "".
func waitsFor(v *state.View, s *state.GitSource) string {
	if v.StackStopped(s.Spec.Stack) {
		return "the start of the stack, which is stopped"
	}
	if service := unpromotedService(v, s.Spec.Stack); service != "" {
		return "the promotion of service " + service
	}
	if s.Status.Deploy.Outcome == gitspec.Deploying {
		return "the deploy in progress"
	}
	return inProgress(v, s.Spec.Stack)
}

// Present returns a source as its task polls it.
func Present(v *state.View, s *state.GitSource) gitspec.Source {
	v = v.Whole()
	out := gitspec.Source{Spec: s.Spec, Status: s.Status, Service: s.ServiceName, Paused: pauseOf(v, s), WaitsFor: waitsFor(v, s)}
	out.AwaitsPromotion = unpromotedService(v, s.Spec.Stack) != ""
	if fault := FaultOf(v, s); fault != nil {
		out.Failure = gitspec.Failure{Error: fault.String()}
	}
	return out
}

// Summarize is Present for lists. It adds the changes by hand, and reports a task that does not run.
func Summarize(v *state.View, s *state.GitSource) gitspec.Source {
	v = v.Whole()
	out := Present(v, s)
	service := serviceOf(v, s)
	isRunning := service != nil && query.ServiceStatus(v, service).RunningTasks > 0
	if s.Confirmed && !isRunning && out.Failure.Error == "" {
		fault := Fault{Cause: "the task of the Git source is not running", Fix: "shoal why " + s.ServiceName}
		out.Failure.Error = fault.String()
	}
	out.Changed = changedServices(v, s.Spec.Stack)
	if number := laterRevision(v, s); number != 0 {
		out.Changed = append(out.Changed, fmt.Sprint("revision ", number))
	}
	return out
}

// changedServices describes how the services of a stack differ from its current revision.
func changedServices(v *state.View, stack string) (changes []string) {
	if isRemoved(v, stack) || inProgress(v, stack) != "" {
		return nil
	}
	for _, service := range query.Drifted(v, stack) {
		changes = append(changes, "service "+service.Spec.Name)
	}
	for _, deployed := range query.Deref(v.StackRevision(stack, v.Stack(stack).Revision)).Spec.Services {
		replicas := query.Deref(deployed.Mode.Replicated).Replicas
		switch live := v.ServiceByName(deployed.Name); {
		case live == nil && !query.IsJob(deployed.Mode): // a job can expire
			changes = append(changes, "removed "+deployed.Name)
		case live != nil && replicas != nil && !live.AutoscalePolicy().Applies() && live.Replicas() != int(*replicas):
			changes = append(changes, "scaled "+deployed.Name)
		}
	}
	return changes
}

// laterRevision returns the last revision that a user has made after the source's, or 0.
func laterRevision(v *state.View, s *state.GitSource) (number uint64) {
	d := s.Status.Deploy
	if d.Outcome == "" {
		return 0
	}
	if r := v.Release(s.Spec.Stack); r != nil && s.Spec.Chart != "" {
		if op := r.Operation; op.Revision > d.Revision && op.Type != appspec.OpTest {
			return op.Revision
		}
		return 0
	}
	for r := range v.StackRevisions(s.Spec.Stack) {
		if r.Number > d.Revision && r.Author != stackspec.Automatic {
			number = r.Number
		}
	}
	return number
}

var commitHash = lazyregexp.New(`^[0-9a-f]{40,64}$`)

func clean(c gitspec.Commit) gitspec.Commit {
	if !commitHash.MatchString(c.Hash) {
		return gitspec.Commit{}
	}
	return gitspec.Commit{Hash: c.Hash, Subject: plain.Line(c.Subject, maxSubjectBytes)}
}

// PlanReport stores what the task of a source has found.
func PlanReport(v *state.View, stack, credentialID string, r gitspec.Report, now time.Time) ([]state.Change, error) {
	return edit(v, stack, func(s *state.GitSource) error {
		if credentialID != s.CredentialID {
			return apierr.Denied("permission denied: only the task of a Git source reports on it")
		}
		status := &s.Status
		sync := min(r.Sync, status.SyncsRequested)
		status.Pending = gitspec.Deploy{}
		switch {
		case r.Failure.Error != "":
			status.Failure = nextFailure(status.Failure, r.Failure, now)
		case len(r.Warnings) > 0:
			status.Deploy.Warnings = nil
			for _, warning := range r.Warnings[:min(len(r.Warnings), maxWarnings)] {
				status.Deploy.Warnings = append(status.Deploy.Warnings, plain.Line(strings.Join(strings.Fields(warning), " "), maxWarningBytes))
			}
		case clean(r.Unchanged).Hash != "":
			status.Head = clean(r.Unchanged)
			status.Failure = gitspec.Failure{}
		case clean(r.Pending.Commit).Hash != "":
			status.Pending = gitspec.Deploy{Commit: clean(r.Pending.Commit), Digest: plain.Line(r.Pending.Digest, maxSubjectBytes)}
			s.PendingSync = sync
			return checkActive(v, s)
		default:
			return apierr.Invalid("the report has neither a failure nor a commit")
		}
		status.SyncsDone = max(status.SyncsDone, sync)
		return nil
	})
}

// nextFailure keeps the start of a failure that lasts, so that it is one problem and not one for each attempt.
func nextFailure(old, reported gitspec.Failure, now time.Time) gitspec.Failure {
	lines := strings.FieldsFunc(reported.Error, func(r rune) bool { return r == '\n' })
	next := gitspec.Failure{Commit: clean(reported.Commit), Error: cmp.Or(plain.Line(strings.Join(lines, "; "), maxErrorBytes), "unknown error"), Since: now}
	isStillUnreadable := old.Error != "" && old.Commit.Hash == "" && next.Commit.Hash == ""
	isSameCommit := old.Commit.Hash != "" && old.Commit.Hash == next.Commit.Hash
	if isStillUnreadable || isSameCommit || old.Error == next.Error {
		next.Since = old.Since
	}
	return next
}

// PlanAcceptance records a deploy in the change that accepts it, if the caller is the task of the stack's source.
// So no commit is deployed twice, whatever happens to that task or to the leader.
func PlanAcceptance(v *state.View, stack, credentialID string, revision uint64) ([]state.Change, error) {
	if s := v.GitSource(stack); s == nil || s.CredentialID != credentialID {
		return nil, nil
	}
	return edit(v, stack, func(s *state.GitSource) error {
		status := &s.Status
		if status.Pending.Commit.Hash == "" {
			return apierr.Conflict("the Git source of stack %s has announced no commit", stack)
		}
		if reason := waitsFor(v, s); reason != "" {
			return apierr.Conflict("the Git source of stack %s waits for %s", stack, reason)
		}
		status.Deploy = gitspec.Deploy{Commit: status.Pending.Commit, Digest: status.Pending.Digest, Revision: revision, Outcome: gitspec.Deploying}
		status.Head = status.Pending.Commit
		status.Pending = gitspec.Deploy{}
		status.Failure = gitspec.Failure{}
		status.SyncsDone = max(status.SyncsDone, s.PendingSync)
		s.Confirmed = true
		return checkActive(v, s)
	})
}

// outcomeOf returns what has become of the accepted commit, and why it has failed.
func outcomeOf(v *state.View, s *state.GitSource) (_ gitspec.Outcome, message string) {
	stack := s.Spec.Stack
	number := s.Status.Deploy.Revision
	if inProgress(v, stack) != "" {
		return gitspec.Deploying, ""
	}
	if s.Spec.Chart != "" {
		return releaseOutcome(v.Release(stack), number)
	}
	current := query.Deref(v.Stack(stack))
	switch outcome := query.Deref(v.StackRevision(stack, number)).Outcome; {
	case outcome == stackspec.Failed, outcome == stackspec.RolledBack, current.Revision == number && current.Phase == stackspec.Failed:
		return gitspec.Failed, current.Message
	case outcome == stackspec.Deployed:
		return gitspec.Deployed, ""
	}
	return gitspec.Replaced, ""
}

func releaseOutcome(r *state.Release, number uint64) (_ gitspec.Outcome, message string) {
	history := query.Deref(r).History
	i := slices.IndexFunc(history, func(revision appspec.Revision) bool { return revision.Number == number })
	switch {
	case r != nil && r.Operation.Revision == number && r.Operation.Error != "":
		return gitspec.Failed, r.Operation.Error
	case i < 0:
		return gitspec.Replaced, ""
	case history[i].Succeeded():
		return gitspec.Deployed, ""
	}
	return gitspec.Failed, history[i].Description
}
