package gitsource

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"

	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/plain"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	maxSubjectBytes = 200
	maxErrorBytes   = 2000
	maxWarnings     = 20
	maxWarningBytes = 500
)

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
		case sync < status.Generation && len(r.Warnings) == 0:
			return apierr.Conflict("the Git source of stack %s was changed during this poll", stack)
		case r.Plan != "" && s.DryRun:
			s.Plan = cleanPlan(r.Plan)
		case r.Failure.Error != "":
			status.Failure = nextFailure(status.Failure, r.Failure, now)
			status.Failure.Digest = plain.Line(r.Failure.Digest, maxSubjectBytes)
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

// cleanPlan keeps a commit from sending control characters to an admin's terminal.
func cleanPlan(text string) string {
	if len(text) > gitspec.MaxPlanBytes {
		text = text[:gitspec.MaxPlanBytes] + "\n(the rest of the plan is omitted)\n"
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' {
			return ' '
		}
		return r
	}, text)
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
func PlanAcceptance(v *state.View, stack, credentialID string, result gitspec.Deploy, services []stackspec.Service) ([]state.Change, error) {
	if !IsCredential(v, stack, credentialID) {
		return nil, nil
	}
	return edit(v, stack, func(s *state.GitSource) error {
		status := &s.Status
		if status.Pending.Commit.Hash == "" || s.DryRun {
			return apierr.Conflict("the Git source of stack %s has announced no commit", stack)
		}
		if reason := waitsFor(v, s); reason != "" {
			return apierr.Conflict("the Git source of stack %s waits for %s", stack, reason)
		}
		status.Deploy = gitspec.Deploy{Commit: status.Pending.Commit, Digest: status.Pending.Digest, Revision: result.Revision, Outcome: gitspec.Deploying}
		status.Deploy.Rehearsal = result.Rehearsal
		status.Deploy.MissingImages = missingImages(v, services)
		status.Deploy.Orphans = orphans(v, stack, services)
		handlesPull := status.SyncsDone < status.PullRequested && status.PullRequested <= s.PendingSync
		status.Deploy.BaseUpdate = handlesPull && status.PullOnly != ""
		status.Head = status.Pending.Commit
		status.Pending = gitspec.Deploy{}
		status.Failure = gitspec.Failure{}
		status.SyncsDone = max(status.SyncsDone, s.PendingSync)
		s.Confirmed = true
		return checkActive(v, s)
	})
}

// IsCredential reports whether a credential is that of a stack's source.
func IsCredential(v *state.View, stack, credentialID string) bool {
	s := v.GitSource(stack)
	return s != nil && s.CredentialID == credentialID
}

// missingImages returns the new images for which no registry has given a digest. The nodes may have them nevertheless.
// An image that the deploy has built is not expected from a registry.
func missingImages(v *state.View, services []stackspec.Service) (images []string) {
	for _, wanted := range services {
		image := query.Deref(wanted.TaskTemplate.ContainerSpec).Image
		live := v.ServiceByName(wanted.Name)
		isUnchanged := live != nil && query.Deref(live.Spec.TaskTemplate.ContainerSpec).Image == image
		hasRun := isUnchanged && query.ServiceStatus(v, live).RunningTasks > 0
		isBuilt := query.Deref(wanted.Run).ImageID != ""
		isAvailable := hasRun || isBuilt || strings.Contains(image, "@")
		if !isAvailable && !slices.Contains(images, image) {
			images = append(images, image)
		}
	}
	return images
}

func orphans(v *state.View, stack string, defined []stackspec.Service) (names []string) {
	for s := range v.ServicesOfStack(stack) {
		if !slices.ContainsFunc(defined, func(wanted stackspec.Service) bool { return strings.EqualFold(wanted.Name, s.Spec.Name) }) {
			names = append(names, s.Spec.Name)
		}
	}
	slices.Sort(names)
	return names
}
