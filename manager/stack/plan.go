package stack

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// outcome is what a stack needs now, and when it needs another look.
type outcome struct {
	changes []state.Change
	due     time.Time // zero: only a change calls for one
	phase   stackspec.Phase
	news    string // for the log
}

// plan takes one stack a step further.
func plan(v *state.View, name string, now time.Time, restore Restore) outcome {
	s := v.Stack(name)
	switch {
	case s == nil:
		return outcome{}
	case s.Going():
		return takeApart(v, s)
	case s.Revision != 0 && empty(v, name):
		// Other clients have taken it apart: they do not know of this object.
		return outcome{changes: forget(v, s), phase: stackspec.Removing, news: "all resources removed"}
	case s.Phase == stackspec.Deploying, s.Phase == stackspec.RollingBack, s.Phase == stackspec.Failed:
		return follow(v, s, now.Round(0).UTC(), restore)
	}
	return outcome{}
}

// verdict is how far all services of a stack have come together.
type verdict struct {
	converged bool
	failed    string // the service that will not converge, and why
	waiting   string // the first that has not converged, and what it waits for
	due       time.Time
}

func judgeAll(v *state.View, stack string, now time.Time) verdict {
	out := verdict{converged: true}
	for _, s := range sorted(v, stack) {
		p, due := query.Judge(v, s, now)
		if !due.IsZero() && (out.due.IsZero() || due.Before(out.due)) {
			out.due = due
		}
		text := fmt.Sprintf("service %s: %s", s.Spec.Name, p.Message)
		switch {
		case p.Failed:
			out.failed = cmp.Or(out.failed, text)
		case !p.Converged:
			out.waiting = cmp.Or(out.waiting, text)
		}
		out.converged = out.converged && p.Converged
	}
	return out
}

// sorted are the services of a stack by name.
func sorted(v *state.View, stack string) []*state.Service {
	return slices.SortedFunc(v.ServicesOfStack(stack), func(a, b *state.Service) int { return strings.Compare(a.Spec.Name, b.Spec.Name) })
}

// follow says what has become of a deploy, as soon as that is known. One that has
// failed and was left as it is may get over it.
func follow(v *state.View, s *state.Stack, now time.Time, restore Restore) outcome {
	all := judgeAll(v, s.Name, now)
	late := !s.Deadline.IsZero() && !now.Before(s.Deadline)
	switch {
	case all.converged && s.Phase == stackspec.RollingBack:
		changes, wait := surplus(v, s)
		if wait {
			return outcome{due: all.due}
		}
		out := settle(v, s, stackspec.RolledBack, stackspec.Deployed, s.Message)
		out.changes = append(out.changes, changes...)
		return out
	case all.converged:
		return settle(v, s, stackspec.Deployed, stackspec.Deployed, "")
	case s.Phase == stackspec.Failed:
		return outcome{due: all.due}
	case all.failed == "" && !late:
		if s.Phase == stackspec.Deploying && !s.Deadline.IsZero() && (all.due.IsZero() || s.Deadline.Before(all.due)) {
			all.due = s.Deadline
		}
		return outcome{due: all.due}
	}
	why := all.failed
	if why == "" {
		why = fmt.Sprintf("not all services have converged within %s; %s", s.Deadline.Sub(s.Since).Round(time.Second), all.waiting)
	}
	if s.Phase == stackspec.RollingBack {
		return settle(v, s, stackspec.Failed, stackspec.Failed, fmt.Sprintf("%s; then the rollback failed as well: %s", s.Message, why))
	}
	if !s.Atomic {
		return settle(v, s, stackspec.Failed, stackspec.Failed, why)
	}
	return goBack(v, s, why, now, restore)
}

// settle notes what has become of the stack and of its revision.
func settle(v *state.View, s *state.Stack, phase, revision stackspec.Phase, message string) outcome {
	next := *s
	next.Phase, next.Message = phase, message
	return outcome{changes: append(judged(v, s, revision), state.Put(&next)), phase: phase, news: cmp.Or(message, "every service has converged")}
}

// judged notes what has become of the revision that a stack is at.
func judged(v *state.View, s *state.Stack, as stackspec.Phase) []state.Change {
	r := v.StackRevision(s.Name, s.Revision)
	if r == nil || r.Outcome == as {
		return nil
	}
	next := *r
	next.Outcome = as
	return []state.Change{state.Put(&next)}
}

// goBack undoes a deploy: the revision before it becomes the next one, or, if
// there was none, all that it made goes.
func goBack(v *state.View, s *state.Stack, why string, now time.Time, restore Restore) outcome {
	changes := judged(v, s, stackspec.RolledBack)
	if s.Fallback == 0 {
		next := &state.Stack{Name: s.Name, Phase: stackspec.RollingBack, Since: now, Message: why + "; no previous revision exists, so the stack is removed"}
		return outcome{changes: append(changes, state.Put(next)), phase: next.Phase, news: next.Message}
	}
	message := fmt.Sprintf("%s; rolling back to revision %d", why, s.Fallback)
	back, err := restore(v, s.Name, s.Fallback, message, now)
	if err != nil {
		return settle(v, s, stackspec.Failed, stackspec.Failed, fmt.Sprintf("%s; cannot roll back to revision %d: %v", why, s.Fallback, err))
	}
	return outcome{changes: append(changes, back...), phase: stackspec.RollingBack, news: message}
}
