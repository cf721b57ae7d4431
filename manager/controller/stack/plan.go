package stack

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/manager/controller"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// outcome is what a stack needs now, and when it needs another look.
type outcome struct {
	changes []state.Change
	due     time.Time // zero: only a change calls for one
	phase   stackspec.Phase
	news    string // for the log
	// failed is set when a deploy or a rollback fails, and atFault if a task of the service at fault has started.
	failed  bool
	atFault *state.Task
	// stalled means that a deploy fails only for lack of progress.
	stalled bool
	// converged is set when a deploy or a rollback succeeds.
	converged bool
}

// plan takes one stack a step further.
func plan(v *state.View, name string, now time.Time, restore Restore) outcome {
	s := v.Stack(name)
	switch {
	case s == nil:
		return outcome{changes: deploy.PlanExpiredSecrets(v, name), phase: stackspec.Removing, news: "generated secrets have expired"}
	case s.Going():
		return takeApart(v, s, now)
	case s.Phase == stackspec.Cloning:
		return outcome{}
	case s.Revision != 0 && deploy.Empty(v, name):
		// Other clients have taken it apart: they do not know of this object.
		return outcome{changes: deploy.Forget(v, s), phase: stackspec.Removing, news: "all resources removed"}
	case s.Phase == stackspec.Deploying, s.Phase == stackspec.RollingBack, s.Phase == stackspec.Failed:
		return follow(v, s, now.Round(0).UTC(), restore)
	case s.Phase == stackspec.Deployed:
		return undoRegression(v, s, now.Round(0).UTC(), restore)
	}
	return outcome{}
}

// sorted are the services of a stack by name.
func sorted(v *state.View, stack string) []*state.Service {
	return slices.SortedFunc(v.ServicesOfStack(stack), func(a, b *state.Service) int { return strings.Compare(a.Spec.Name, b.Spec.Name) })
}

// follow says what has become of a deploy, as soon as that is known. One that has
// failed and was left as it is may get over it.
func follow(v *state.View, s *state.Stack, now time.Time, restore Restore) outcome {
	services := slices.DeleteFunc(sorted(v, s.Name), func(s *state.Service) bool { return s.Leaving })
	all := query.JudgeAll(v, services, s.Since, now)
	deadline, timeout := deadlineOf(v, s, services)
	late := !deadline.IsZero() && !now.Before(deadline)
	switch {
	case all.Pending == nil && s.Phase == stackspec.RollingBack:
		changes, wait := surplus(v, s)
		if wait && !late {
			return outcome{due: controller.Earlier(all.Due, deadline)}
		}
		out := settle(v, s, now, stackspec.RolledBack, stackspec.Deployed, s.Message+dataNote(v, s))
		out.changes = append(out.changes, changes...)
		return out
	case all.Pending == nil && s.Phase == stackspec.Failed && len(query.Drifted(v, s.Name)) > 0:
		return settle(v, s, now, stackspec.Deployed, stackspec.Failed, "") // repaired by hand, so the revision has never worked
	case all.Pending == nil:
		return settle(v, s, now, stackspec.Deployed, stackspec.Deployed, "")
	case s.Phase == stackspec.Failed:
		return outcome{due: all.Due}
	case !all.Failed && !late:
		return outcome{due: controller.Earlier(all.Due, deadline)}
	}
	why := all.Message
	hasStalled := !all.Failed && s.Deadline.IsZero() && s.Phase != stackspec.RollingBack
	if hasStalled {
		why = fmt.Sprintf("the deploy has made no progress for %s (--timeout sets another limit); %s", timeout.Round(time.Second), all.Message)
	} else if !all.Failed {
		why = fmt.Sprintf("not all services have converged within %s; %s", timeout.Round(time.Second), all.Message)
	}
	out := fail(v, s, why, now, restore)
	out.failed = true
	out.stalled = hasStalled
	out.atFault = query.LastTask(v, all.Pending.ID, s.Since)
	return out
}

// deadlineOf returns the zero time while a deploy has no limit. A rollback fails once it makes no progress.
func deadlineOf(v *state.View, s *state.Stack, services []*state.Service) (deadline time.Time, timeout time.Duration) {
	if s.Phase != stackspec.RollingBack && s.Deadline.IsZero() {
		return query.ProgressDeadline(v, s, services)
	}
	if s.Phase != stackspec.RollingBack {
		return query.DeployDeadline(v, s.Name, s.Since, s.Deadline), s.Deadline.Sub(s.Since)
	}
	since, limit := query.Stall(v, s.Since, services...)
	return query.SnapshotDeadline(v, s.Name, since, since.Add(limit)), limit
}

// fail ends a deploy or a rollback that has not converged.
func fail(v *state.View, s *state.Stack, why string, now time.Time, restore Restore) outcome {
	switch {
	case s.Phase == stackspec.RollingBack:
		return settle(v, s, now, stackspec.Failed, stackspec.Failed, fmt.Sprintf("%s; then the rollback failed: %s%s", s.Message, why, dataNote(v, s)))
	case s.Atomic:
		return goBack(v, s, why, now, restore)
	}
	return settle(v, s, now, stackspec.Failed, stackspec.Failed, why+dataNote(v, s))
}

// settle notes what has become of the stack and of its revision.
func settle(v *state.View, s *state.Stack, now time.Time, phase, revision stackspec.Phase, message string) outcome {
	next := *s
	next.Phase, next.Message = phase, message
	converged := phase != stackspec.Failed
	if converged && s.Rollback != nil {
		next.Rollback = &state.RollbackReport{ChangedAt: s.Rollback.ChangedAt, Jobs: s.Rollback.Jobs}
	}
	changes := judged(v, s, now, revision)
	if converged {
		changes = append(changes, deploy.PlanConverged(v, s)...)
	}
	changes = append(changes, state.Put(&next))
	return outcome{changes: changes, phase: phase, news: cmp.Or(message, "every service has converged"), converged: converged}
}

// judged notes what has become of the revision that a stack is at.
func judged(v *state.View, s *state.Stack, now time.Time, as stackspec.Phase) []state.Change {
	r := v.StackRevision(s.Name, s.Revision)
	if r == nil || r.Outcome == as {
		return nil
	}
	next := *r
	next.Outcome = as
	if next.EndedAt.IsZero() && v.HasLevel(deploy.InputsLevel) {
		next.EndedAt = now.Round(0).UTC()
	}
	return []state.Change{state.Put(&next)}
}

// goBack undoes a deploy: the revision before it becomes the next one, or, if
// there was none, all that it made goes.
func goBack(v *state.View, s *state.Stack, why string, now time.Time, restore Restore) outcome {
	changes := judged(v, s, now, stackspec.RolledBack)
	if s.Fallback == 0 {
		message := why + "; no previous revision exists, so the stack is removed" + dataNote(v, s)
		next := &state.Stack{Name: s.Name, Phase: stackspec.RollingBack, Since: now, Message: message}
		return outcome{changes: append(changes, state.Put(next)), phase: next.Phase, news: next.Message}
	}
	// The message outlasts the rollback, in the stack's status and in its problem, so it has no tense.
	message := fmt.Sprintf("%s; automatic rollback to revision %d", why, s.Fallback)
	back, err := restore(v, s.Name, s.Fallback, message, now)
	if err != nil {
		return settle(v, s, now, stackspec.Failed, stackspec.Failed, fmt.Sprintf("%s; cannot roll back to revision %d: %v%s", why, s.Fallback, err, dataNote(v, s)))
	}
	return outcome{changes: append(changes, back...), phase: stackspec.RollingBack, news: message}
}
