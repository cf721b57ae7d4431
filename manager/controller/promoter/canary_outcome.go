package promoter

import (
	"fmt"
	"time"

	"shoal/api"
	"shoal/api/rollout"
	"shoal/api/usage"
)

// A healthy application can have any share of long polls, 4xx responses and clients that leave, so these
// have no fixed limit. The canary may have twice the old version's share, plus a margin.
const (
	minMargin      = 0.01
	rejectedMargin = 0.05

	minHangTime = 2 * time.Second
	maxHangTime = 15 * time.Second
)

// hangTime is how long a request must have been open to count as hanging. It outlasts a brief stall.
func hangTime(c *rollout.Canary) time.Duration {
	return max(min(c.Hold/4, maxHangTime), minHangTime, c.MaxP95)
}

// checkOutcome compares the share of the requests that have ended in one way.
func (p period) checkOutcome(outcome string, margin float64, bad func(usage.Trial) uint64) health {
	count := func(c usage.Counts) ratio { return ratio{float64(bad(c.Trial)), float64(c.Trial.Started)} }
	canary, old := count(p.total.canary), count(p.total.old)
	limit, exceeded := canary.exceeds(old, margin)
	if !exceeded {
		return health{}
	}
	return p.compare(count, limit, describeIncrease(outcome, canary, old))
}

// checkOpen compares the canary's hanging requests with all open ones of the old version, so that requests
// that take just under hangTime there, and just over it here, make no difference.
func (w *window) checkOpen(total sample, margin float64) health {
	if len(w.samples) == 0 {
		return health{}
	}
	after := hangTime(w.status.Strategy.Canary)
	span := w.samples[len(w.samples)-1].at.Sub(w.samples[0].at) // older requests are not part of total
	if span <= after {
		return health{}
	}
	canary := ratio{all: float64(total.canary.Trial.Started)}
	old := ratio{all: float64(total.old.Trial.Started)}
	for _, open := range w.open {
		canary.bad += float64(open.canary.Older(after) - open.canary.Older(span))
		old.bad += float64(open.old.Older(0) - open.old.Older(span))
	}
	limit, exceeded := canary.exceeds(old, margin)
	if !exceeded {
		return health{}
	}
	text := describeIncrease(fmt.Sprintf("are still open after %s", after), canary, old)
	return health{state: stateOf(canary.fails(old, limit)), reason: api.VerdictCanaryLimit, message: text}
}
