package promoter

import (
	"fmt"

	"shoal/api"
	"shoal/api/usage"
	"shoal/raftstore/state"
)

// errorMargin is the share of failed requests that a version may have beyond twice that of its predecessor.
const errorMargin = 0.05

// displacementSignificance is reached by a version that fails all of about one request a second.
const displacementSignificance = 6

// traffic is what clients have got from a service during usage.RecentWindow.
type traffic struct {
	updated, old           state.RequestCount
	serverErrors           uint64 // the part of updated.Failures that did get a response
	stalled, oldStalled    uint64
	updatedTotal, oldTotal state.RequestCount
}

func addCounts(to *state.RequestCount, c usage.Counts) {
	to.Requests += c.Requests
	to.Failures += c.Failures + c.Unanswered
}

// readTraffic leaves out other versions, such as one that has just been rolled back.
func readTraffic(reports proxyReports, v *state.View, s *state.Service) (t traffic) {
	isOld := map[uint64]bool{}
	if previous := v.Revision(s.ID, s.Trial.Previous); previous != nil {
		for r := range v.Revisions(s.ID) {
			isOld[r.Number] = r.SameVersion(&previous.Spec, previous.Run)
		}
	}
	for r := range requestsOf(reports, s.ID) {
		switch {
		case r.Revision >= s.Trial.Revision:
			addCounts(&t.updated, r.Recent)
			addCounts(&t.updatedTotal, r.Total)
			t.serverErrors += r.Recent.Failures
			t.stalled += r.Stalled
		case isOld[r.Revision]:
			addCounts(&t.old, r.Recent)
			addCounts(&t.oldTotal, r.Total)
			t.oldStalled += r.Stalled
		}
	}
	return t
}

func ratioOf(c state.RequestCount) ratio { return ratio{float64(c.Failures), float64(c.Requests)} }

func successes(c state.RequestCount) float64 {
	return float64(c.Requests - min(c.Failures, c.Requests))
}

// compare returns how the new version is worse than every measurement of the old one, or the zero value.
func (t traffic) compare(b state.Baseline) health {
	updated := t.failed(b)
	old := ratioOf(b.Total)
	for _, other := range []ratio{ratioOf(b.Recent), withStalled(t.old, t.oldStalled, b)} {
		if other.share() > old.share() || old.all == 0 {
			old = other
		}
	}
	limit, exceeded := updated.exceeds(old, errorMargin)
	if !exceeded {
		return health{}
	}
	found := health{state: stateOf(updated.fails(old, limit) && t.displacesSuccesses(b)), reason: api.VerdictServerErrors}
	outcome := "failed"
	if 2*float64(t.serverErrors) < updated.bad {
		found.reason = api.VerdictNoResponse
		outcome = "got no response"
	}
	found.message = describeIncrease(outcome, updated, old)
	return found
}

func (t traffic) failed(b state.Baseline) ratio { return withStalled(t.updated, t.stalled, b) }

// withStalled counts stalled requests as failed. Twice as many as before the update are taken for long polls.
func withStalled(c state.RequestCount, stalled uint64, b state.Baseline) ratio {
	excess := stalled - min(stalled, 2*b.Stalled)
	return ratio{float64(c.Failures + excess), float64(c.Requests + excess)}
}

// displacesSuccesses reports whether the failures have taken the place of requests that used to succeed. Otherwise
// they are additional ones, as from a scanner, which the old version would have failed too.
func (t traffic) displacesSuccesses(b state.Baseline) bool {
	expected := successes(b.Recent)
	actual := successes(t.updated) + successes(t.old)
	isBeyondChance := ratio{actual, actual + expected}.significance(0.5) >= displacementSignificance // both periods are equally long
	return isBeyondChance && expected-actual >= min(t.failed(b).bad/2, expected/4)
}

// warning describes a version that fails most requests, whatever its predecessor did.
func (t traffic) warning() string {
	const minRequests = 2
	failed := ratioOf(t.updated)
	if failed.all < minRequests || failed.share() <= 0.5 {
		return ""
	}
	return fmt.Sprintf("it fails %.0f%% of its requests", 100*failed.share())
}
