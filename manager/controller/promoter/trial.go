package promoter

import (
	"fmt"
	"time"

	"shoal/api/rollout"
	"shoal/api/usage"
)

// A healthy application can have any share of long polls, 4xx responses and clients that leave, so these
// have no fixed limit. The canary may have twice the old version's share, plus a margin.
const (
	minMargin      = 0.01
	rejectedMargin = 0.05

	// An increase delays a step only with this many requests, and about 95% confidence.
	doubtRequests = 3
	doubtEvidence = 2

	minHangTime = 2 * time.Second
	maxHangTime = 15 * time.Second
)

// hangTime is how long a request must have been open to count as hanging. It outlasts a brief stall.
func hangTime(c *rollout.Canary) time.Duration {
	return max(min(c.Hold/4, maxHangTime), minHangTime, c.MaxP95)
}

// judgeOutcome compares the share of the requests that have ended in one way.
func (p period) judgeOutcome(outcome string, margin float64, bad func(usage.Trial) uint64) verdict {
	count := func(c usage.Counts) ratio { return ratio{float64(bad(c.Trial)), float64(c.Trial.Started)} }
	canary, old := count(p.total.canary), count(p.total.old)
	limit, exceeded := canary.exceeds(old, margin)
	if !exceeded {
		return verdict{}
	}
	return p.compare(count, limit, describeIncrease(outcome, canary, old))
}

// judgeOpen compares the canary's hanging requests with all open ones of the old version, so that requests
// that take just under hangTime there, and just over it here, make no difference.
func (w *window) judgeOpen(total sample, margin float64) verdict {
	if len(w.samples) == 0 {
		return verdict{}
	}
	after := hangTime(w.status.Strategy.Canary)
	span := w.samples[len(w.samples)-1].at.Sub(w.samples[0].at) // older requests are not part of total
	if span <= after {
		return verdict{}
	}
	canary := ratio{all: float64(total.canary.Trial.Started)}
	old := ratio{all: float64(total.old.Trial.Started)}
	for _, open := range w.open {
		canary.bad += float64(open.canary.Older(after) - open.canary.Older(span))
		old.bad += float64(open.old.Older(0) - open.old.Older(span))
	}
	limit, exceeded := canary.exceeds(old, margin)
	if !exceeded {
		return verdict{}
	}
	text := describeIncrease(fmt.Sprintf("are still open after %s", after), canary, old)
	if canary.fails(old, limit) {
		return verdict{failure: text}
	}
	return verdict{doubt: text}
}

// exceeds returns the share that old allows, and whether r is probably above it.
func (r ratio) exceeds(old ratio, margin float64) (limit float64, exceeded bool) {
	limit = allowedShare(old.share(), margin)
	isComparable := old.all > 0 && r.bad >= doubtRequests
	return limit, isComparable && r.share() > limit && r.difference(old) >= doubtEvidence
}

// allowedShare is twice the old share, plus a margin. A large share cannot double, so it gets halfway to all requests.
func allowedShare(old, margin float64) float64 { return min(2*old, (1+old)/2) + margin }

func describeIncrease(outcome string, canary, old ratio) string {
	return fmt.Sprintf("%.1f%% of its %.0f requests %s, against %.1f%% of the old version's",
		100*canary.share(), canary.all, outcome, 100*old.share())
}
