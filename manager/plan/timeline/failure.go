package timeline

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"shoal/api"
	"shoal/api/failure"
	"shoal/api/timeline"
	"shoal/raftstore/state"
)

// span counts records, and knows the time of the oldest.
type span struct {
	count  int
	oldest time.Time
}

func (s span) with(at time.Time) span {
	if s.count == 0 || at.Before(s.oldest) {
		s.oldest = at
	}
	s.count++
	return s
}

// failureGroup has a bound of its own.
type failureGroup struct {
	stack, service string
	kind           failure.Kind
}

func (b *builder) addFailures() {
	groups := map[failureGroup]span{}
	for stored := range b.visible.Failures() {
		f := stored.Record
		b.add(failureEntry(f))
		group := failureGroup{f.Stack, f.Service, f.Kind}
		groups[group] = groups[group].with(f.At)
	}
	byName := func(x, y failureGroup) int {
		return cmp.Or(cmp.Compare(x.stack, y.stack), cmp.Compare(x.service, y.service), cmp.Compare(x.kind, y.kind))
	}
	for _, g := range slices.SortedFunc(maps.Keys(groups), byName) {
		if groups[g].count >= failure.MaxOfKind {
			reason := fmt.Sprintf("%s keeps its last %d failures of the kind %s", cmp.Or(g.service, g.stack), failure.MaxOfKind, g.kind)
			b.addStackGap(g.stack, groups[g].oldest, reason)
		}
	}
	if count := len(slices.Collect(b.whole.Failures())); count >= failure.MaxRecords {
		b.addGap(b.now, fmt.Sprintf("the cluster keeps %d failures, and drops the most frequent first", failure.MaxRecords))
	}
}

func failureEntry(f failure.Failure) timeline.Entry {
	e := timeline.Entry{At: f.At, Kind: timeline.Failure, Severity: timeline.Warning, Stack: f.Stack, Service: f.Service}
	task := "task " + cmp.Or(f.Task, f.Service)
	if f.Container != "" {
		task = "container " + f.Container + " of " + task
	}
	if f.Node != "" {
		task += " on node " + f.Node
	}
	switch {
	case f.OfStack():
		e.Revision = f.Revision
		e.Text = "the deploy of stack " + f.Stack + " failed"
	case f.Kind == failure.Deploy:
		e.Text = "the update of service " + f.Service + " failed"
	case f.Kind == failure.Job:
		e.Kind = timeline.Job
		e.Text = "job " + f.Service + " failed"
	case f.Kind == failure.OOM:
		e.Kind = timeline.Kill
		e.Text = task + " ran out of memory"
	case f.Kind == failure.Unhealthy:
		e.Kind = timeline.Kill
		e.Text = task + " was stopped as unhealthy"
	case f.Kind == failure.Start:
		e.Text = task + " could not start"
	case f.Kind == failure.Exit:
		e.Text = task + " ended"
	default:
		e.Text = task + " crashed"
	}
	e.Text = withReason(e.Text, f.Message)
	return e
}

func (b *builder) addProblems() {
	for p := range b.whole.Problems() {
		if p.Problem.IsFault() {
			b.addProblem(p.Problem, time.Time{})
		}
	}
	var all span
	byStack := map[string]span{}
	for p := range b.whole.EndedProblems() {
		b.addProblem(p.Problem, p.UpdatedAt)
		all = all.with(p.UpdatedAt)
		byStack[p.Problem.Stack] = byStack[p.Problem.Stack].with(p.UpdatedAt)
	}
	if all.count >= state.MaxEndedProblems {
		b.addGap(all.oldest, fmt.Sprintf("the cluster keeps %d ended problems", state.MaxEndedProblems))
	}
	for _, stack := range slices.Sorted(maps.Keys(byStack)) {
		if byStack[stack].count >= state.MaxEndedProblemsOfStack {
			reason := fmt.Sprintf("%s keeps %d ended problems", cmp.Or(stack, "the rest of the cluster"), state.MaxEndedProblemsOfStack)
			b.addStackGap(stack, byStack[stack].oldest, reason)
		}
	}
}

// addProblem shows no more than the list of problems: those of nodes and the cluster to everybody, but their
// causes, which may name other stacks, only to admins.
func (b *builder) addProblem(p api.Problem, end time.Time) {
	e := timeline.Entry{
		At: p.StartedAt, End: end, Ongoing: end.IsZero(), Kind: timeline.Problem, Severity: timeline.Severity(p.Severity),
		Stack: p.Stack, Text: p.Summary,
	}
	if p.Object.Type == api.ObjectService {
		e.Service = p.Object.Name
	}
	if p.Object.Type == api.ObjectRoute {
		e.Service = b.visible.NameOf(state.KindService, p.Object.ID)
	}
	if p.Cause != "" && (b.rights == nil || p.Stack != "") {
		e.Details = []string{p.Cause}
	}
	isShared := p.Object.Type == api.ObjectCluster || p.Object.Type == api.ObjectNode
	if b.wants(e) || isShared && b.query.Stack == "" && b.matches(e) {
		b.append(e)
	}
}
