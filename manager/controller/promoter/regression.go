package promoter

import (
	"cmp"
	"fmt"
	"time"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// watchTime is for how long after its verdict a version counts as the cause of new failures.
	watchTime = 15 * time.Minute
	// regressionTime is how long a rise in errors must last.
	regressionTime = 30 * time.Second
	// regressionCrashes excuses a single one, which may have any cause.
	regressionCrashes = 2
	// batchRequests are evaluated together. On a quiet service, they take several rounds.
	batchRequests = 10
)

// regressionWatch follows the requests of a version that has passed.
type regressionWatch struct {
	counted *state.RequestCount // the totals at the end of the last batch
	run     ratio               // the batches since errors rose
	errors  health
	// worksSince is when the current series of good batches began.
	worksSince time.Time
}

func (p regressionWatch) add(t traffic, b state.Baseline, now time.Time) regressionWatch {
	total := t.updatedTotal
	if p.counted == nil || total.Requests < p.counted.Requests || total.Failures < p.counted.Failures { // a proxy is missing
		p.counted = &total
		return p
	}
	added := state.RequestCount{Requests: total.Requests - p.counted.Requests, Failures: total.Failures - p.counted.Failures}
	batch := withStalled(added, t.stalled, b)
	if batch.all < batchRequests {
		return p
	}
	oldShare := max(ratioOf(b.Total).share(), ratioOf(b.Recent).share())
	limit := allowedShare(oldShare, errorMargin)
	hasBaseline := b.Total.Requests+b.Recent.Requests > 0 || len(b.Routes) > 0
	if batch.share() <= limit || !hasBaseline {
		return regressionWatch{counted: &total, worksSince: cmp.Or(p.worksSince, now)}
	}
	run := ratio{p.run.bad + batch.bad, p.run.all + batch.all}
	found := health{
		state: stateOf(run.significance(limit) >= worseSignificance), reason: api.VerdictServerErrors,
		message: fmt.Sprintf("%.0f%% of its requests fail, against %.0f%% before the update", 100*run.share(), 100*oldShare),
	}
	if b.Total.Requests+b.Recent.Requests == 0 {
		found.message = fmt.Sprintf("%.0f%% of its requests fail; the version before it passed its checks, but had no requests to compare", 100*run.share())
	}
	return regressionWatch{counted: &total, run: run, errors: found.following(p.errors, now)}
}

// isWatched is also true for a regression that has outlasted the period, so that its end is seen.
func isWatched(v *state.View, s *state.Service, now time.Time) bool {
	verdict := v.VerdictOf(s)
	isRecent := verdict.Is(api.VerdictPassed) && verdict.Previous != 0 && now.Sub(verdict.DecidedAt) < watchTime
	return isRecent || verdict.Is(api.VerdictRegressed)
}

// watch marks a version that goes bad after it has passed. The stack's controller decides whether that is rolled back.
func (c *evaluation) watch() {
	result := &c.verdict.Result
	counts := query.Deref(c.view.FailureCount(c.service.ID))
	since := c.now.Add(-query.CrashingFor)
	if result.DecidedAt.After(since) {
		since = result.DecidedAt
	}
	crashes := crashesBetween(counts, since, c.now)
	p := c.observed.regression
	switch {
	case result.State == api.VerdictRegressed:
		worksAgain := !p.worksSince.IsZero() && c.now.Sub(p.worksSince) >= regressionTime
		if crashes == 0 && (worksAgain || !result.Reason.OfResponses() || !isChecked(c.service)) {
			c.set(api.VerdictPassed, "", "")
		}
	case crashes >= regressionCrashes && !c.verdict.Baseline.Crashing:
		c.set(api.VerdictRegressed, api.VerdictTaskFailed, "its tasks keep failing: "+counts.Last.Message)
	case check{health: p.errors, deadlines: deadlines{unhealthy: regressionTime}}.decide() == fail && isChecked(c.service):
		c.set(api.VerdictRegressed, p.errors.reason, p.errors.message)
	}
}

func crashesBetween(counts state.FailureCount, from, to time.Time) (n int) {
	for _, at := range counts.Crashes {
		if at.After(from) && !at.After(to) {
			n++
		}
	}
	return n
}

// wasCrashing reports whether the version before the trial of s kept failing itself.
func wasCrashing(v *state.View, s *state.Service) bool {
	counts := query.Deref(v.FailureCount(s.ID))
	crashed, previous := v.Revision(s.ID, counts.CrashedRevision), v.Revision(s.ID, s.Trial.Previous)
	began := s.Trial.StartedAt
	isRepeated := crashesBetween(counts, began.Add(-watchTime), began) >= regressionCrashes
	return isRepeated && previous != nil && crashed.SameVersion(&previous.Spec, previous.Run)
}
