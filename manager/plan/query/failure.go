package query

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"shoal/api/failure"
	"shoal/api/jobspec"
	"shoal/raftstore/state"
)

// A service is crashing once it has failed CrashingCount times within crashingWindow, until
// CrashingFor has passed without a failure.
const (
	CrashingCount  = 3
	crashingWindow = 15 * time.Minute
	CrashingFor    = 10 * time.Minute
)

// FailureSummary returns the counts of a service's failures.
func FailureSummary(v *state.View, s *state.Service, now time.Time) failure.Summary {
	c := Deref(v.FailureCount(s.ID))
	out := failure.Summary{Totals: c.Totals, Last: c.Last, LastSuccess: c.LastSuccess}
	for _, hour := range c.Hours {
		if hour.InLastDay(now) {
			out.LastDay += hour.Count
		}
	}
	stopped := s.Stopped || s.Spec.Mode.Replicated != nil && s.Replicas() == 0
	if len(c.Crashes) >= CrashingCount && !stopped && !IsJob(s.Spec.Mode) {
		last, whole := c.Crashes[len(c.Crashes)-1], v.Whole() // redacted specs cannot be compared
		isRecent := last.Sub(c.Crashes[0]) < crashingWindow && now.Sub(last) < CrashingFor
		isCurrent := whole.DifferenceOf(whole.Service(s.ID), c.CrashedRevision) == state.DiffersNot
		out.Crashing = isRecent && isCurrent
	}
	return out
}

// Failures returns the part of the failure history that q selects.
func Failures(v *state.View, q failure.Query, now time.Time) (failure.History, error) {
	out := failure.History{Failures: []failure.Failure{}, Services: map[string]failure.Summary{}}
	var missing error
	if q.Service != "" {
		var s *state.Service
		s, missing = FindService(v, q.Service)
		q.Service = cmp.Or(Deref(s).Spec.Name, q.Service) // the name includes earlier services that had it
	}
	for stored := range v.Failures() {
		f := stored.Record
		if !q.Logs {
			f.Logs = ""
		}
		if selectsFailure(v, q, f) && (q.Task == "" || q.Task == f.TaskID) {
			out.Failures = append(out.Failures, f)
		}
	}
	if missing != nil && len(out.Failures) == 0 {
		return out, missing
	}
	slices.SortStableFunc(out.Failures, func(a, b failure.Failure) int { return b.At.Compare(a.At) })
	if q.Limit > 0 {
		out.Failures = out.Failures[:min(q.Limit, len(out.Failures))]
	}
	for c := range v.FailureCounts() {
		if s := v.Service(c.Last.ServiceID); s != nil && selectsFailure(v, q, c.Last) {
			out.Services[s.ID] = FailureSummary(v, s, now)
		}
	}
	return out, nil
}

func selectsFailure(v *state.View, q failure.Query, f failure.Failure) bool {
	refs := []string{"", f.Service, f.ServiceID, Deref(v.Service(f.ServiceID)).Spec.Name, serviceOfSlot(f.Task)}
	return slices.Contains(refs, q.Service) && (q.Stack == "" || q.Stack == f.Stack)
}

// serviceOfSlot reverses SlotName. The failed deploy of a stack names its service only in this way.
func serviceOfSlot(name string) string { return name[:max(0, strings.LastIndexByte(name, '.'))] }

// JobFailure returns why the last run of a job failed, or "".
func JobFailure(v *state.View, s *state.Service, now time.Time) string {
	if v.IterationClaimed(s) {
		if last := v.Job(s.ID).Last; last.State == jobspec.Failed {
			return cmp.Or(last.Message, "its last run failed")
		}
		return ""
	}
	if progress, _ := Judge(v, s, now); progress.Failed {
		return progress.Message
	}
	return ""
}
