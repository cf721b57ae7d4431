// Package timeline puts the history of stacks together from the records that the cluster keeps anyway.
package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"shoal/api/access"
	"shoal/api/appspec"
	"shoal/api/timeline"
	"shoal/internal/apierr"
	"shoal/internal/text/plain"
	"shoal/manager/plan/audit"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

const maxTextBytes = 1000

// builder collects the entries that a caller has asked for and may see.
type builder struct {
	whole, visible *state.View
	rights         *access.Rights // nil for an admin
	query          timeline.Query
	now            time.Time

	createdAt map[string]time.Time // of stacks; zero: there is none
	removedAt map[string]time.Time // of stacks, as last requested
	out       timeline.Timeline
}

// Build returns the timeline for the holder of rights, which may be nil.
func Build(v *state.View, rights *access.Rights, q timeline.Query, now time.Time) (timeline.Timeline, error) {
	b := &builder{whole: v.Whole(), visible: rbac.View(v.Whole(), rights), rights: rights, query: q, now: now}
	b.createdAt = map[string]time.Time{}
	b.removedAt = audit.Removals(b.whole)
	b.out.Entries = []timeline.Entry{}
	if rights != nil && q.Stack != "" {
		if err := rbac.CheckStack(*rights, q.Stack); err != nil {
			return b.out, err
		}
	}
	b.addRevisions()
	b.addRehearsals()
	b.addAudits()
	b.addScaling()
	b.addFailures()
	b.addBackups()
	b.addVolumeOperations()
	b.addProblems()
	if q.Stack != "" && b.creationOf(q.Stack).IsZero() && len(b.out.Entries) == 0 {
		return b.out, apierr.NotFound("stack", q.Stack)
	}
	b.finish()
	return b.out, nil
}

func (b *builder) finish() {
	slices.SortStableFunc(b.out.Entries, func(x, y timeline.Entry) int { return x.At.Compare(y.At) })
	limit := cmp.Or(b.query.Limit, timeline.DefaultLimit)
	if excess := len(b.out.Entries) - limit; excess > 0 {
		b.out.Entries = b.out.Entries[excess:]
		b.addGap(b.out.Entries[0].At, fmt.Sprintf("only the newest %d entries are listed", limit))
	}
	b.addGap(b.now.Add(-timeline.Retention), "failures and ended problems are kept for 7 days")
	slices.SortStableFunc(b.out.Gaps, func(x, y timeline.Gap) int { return x.Before.Compare(y.Before) })
}

// selects reports whether the entries of a stack are asked for and in the caller's scope.
func (b *builder) selects(stack string) bool {
	isAsked := b.query.Stack == "" || b.query.Stack == stack
	return isAsked && (b.rights == nil || b.rights.Covers(stack))
}

// wants reports whether an entry is in the query, and the caller may see it.
func (b *builder) wants(e timeline.Entry) bool {
	return b.selects(e.Stack) && b.matches(e) && (b.isCurrentProblem(e) || b.isOfCurrentStack(e.Stack, e.At))
}

// isCurrentProblem is false for a problem of a removed stack, which ends only a moment after the stack.
func (b *builder) isCurrentProblem(e timeline.Entry) bool {
	s := b.whole.Stack(e.Stack)
	isBeingRemoved := s != nil && s.Going()
	return e.Ongoing && (isBeingRemoved || e.At.After(b.removedAt[e.Stack]))
}

func (b *builder) matches(e timeline.Entry) bool {
	q := b.query
	isOver := !e.Ongoing && e.At.Before(q.Since) && e.End.Before(q.Since)
	isLater := !q.Until.IsZero() && e.At.After(q.Until)
	return !isOver && !isLater && (len(q.Kinds) == 0 || slices.Contains(q.Kinds, e.Kind))
}

// isOfCurrentStack leaves the past of a removed stack to admins, because another team may reuse its name.
func (b *builder) isOfCurrentStack(stack string, at time.Time) bool {
	if b.rights == nil || stack == "" {
		return true
	}
	createdAt := b.creationOf(stack)
	// A deploy during a removal takes over the record of the stack, with its time of creation.
	return !createdAt.IsZero() && !at.Before(createdAt) && at.After(b.removedAt[stack])
}

func (b *builder) creationOf(stack string) time.Time {
	if _, isKnown := b.createdAt[stack]; !isKnown {
		b.createdAt[stack] = creationOf(b.whole, stack)
	}
	return b.createdAt[stack]
}

// creationOf returns when the stack that now has a name was created, or the zero time.
func creationOf(v *state.View, stack string) (at time.Time) {
	if s := v.Stack(stack); s != nil {
		return s.CreatedAt
	}
	if op := query.Deref(v.Release(stack)).Operation; op.Type == appspec.OpInstall && !op.Done() {
		return op.StartedAt // its hooks run before there is a stack
	}
	for s := range v.ServicesOfStack(stack) { // deployed with "docker stack"
		if at.IsZero() || s.CreatedAt.Before(at) {
			at = s.CreatedAt
		}
	}
	return at
}

func (b *builder) add(e timeline.Entry) {
	if b.wants(e) {
		b.append(e)
	}
}

func (b *builder) append(e timeline.Entry) {
	e.Severity = cmp.Or(e.Severity, timeline.Info)
	e.Text = plain.Line(e.Text, maxTextBytes)
	e.Author = plain.Line(e.Author, maxTextBytes)
	for i, detail := range e.Details {
		e.Details[i] = plain.Line(detail, maxTextBytes)
	}
	b.out.Entries = append(b.out.Entries, e)
}

// addGap notes that entries before a time may be missing, if that concerns the query.
func (b *builder) addGap(before time.Time, reason string) {
	start := query.Deref(b.whole.Cluster()).CreatedAt
	if b.rights != nil && b.query.Stack != "" {
		start = b.creationOf(b.query.Stack)
	}
	const slack = time.Minute // a client's "7d" is a little older when it arrives
	if before.After(b.query.Since.Add(slack)) && before.After(start) {
		b.out.Gaps = append(b.out.Gaps, timeline.Gap{Before: before, Reason: reason})
	}
}

// addStackGap is addGap for the records of one stack.
func (b *builder) addStackGap(stack string, before time.Time, reason string) {
	if b.selects(stack) && b.isOfCurrentStack(stack, before) {
		b.addGap(before, reason)
	}
}
