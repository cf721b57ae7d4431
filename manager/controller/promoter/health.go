package promoter

import (
	"cmp"
	"math"
	"time"

	"shoal/api"
)

// healthState is how a new version compares with its baseline.
type healthState int

const (
	healthy   healthState = iota
	degraded              // worse, but that may be chance
	unhealthy             // worse beyond chance
)

// health is the result of one check of a new version. The zero value is healthy.
type health struct {
	state   healthState
	reason  api.VerdictReason
	message string
	// It was first seen at since, and has been confirmed until seenAt.
	since, seenAt time.Time
}

// stateOf is for a version that is worse than its baseline.
func stateOf(isSignificant bool) healthState {
	if isSignificant {
		return unhealthy
	}
	return degraded
}

func (h health) duration() time.Duration { return h.seenAt.Sub(h.since) }

// following dates h as the next observation after previous.
func (h health) following(previous health, now time.Time) health {
	if h.state != healthy {
		h.since = cmp.Or(previous.since, now)
		h.seenAt = now
	}
	return h
}

// suspended keeps h without counting the time since it was last seen.
func (h health) suspended(now time.Time) health {
	if h.state != healthy {
		h.since = h.since.Add(now.Sub(h.seenAt))
		h.seenAt = now
	}
	return h
}

// never is a deadline that does not pass.
const never = time.Duration(math.MaxInt64)

// deadlines are how long each state may last.
type deadlines struct {
	degraded  time.Duration
	unhealthy time.Duration
	// excused replaces unhealthy while something else can explain the failures.
	excused time.Duration
}

// check is a health with what the update allows for it.
type check struct {
	health
	deadlines deadlines
	isExcused bool
}

// decision is what an update does next. A higher one wins.
type decision int

const (
	proceed decision = iota
	wait
	fail
)

// decide is the rule for rolling, blue-green and canary updates:
//
//	health              before its deadline   after it
//	healthy             proceed
//	degraded            wait                  proceed
//	unhealthy           wait                  fail
//	unhealthy, excused  wait                  fail, at the later deadline
func (c check) decide() decision {
	deadline := c.deadlines.unhealthy
	afterwards := fail
	switch {
	case c.state == healthy:
		return proceed
	case c.state == degraded:
		deadline = c.deadlines.degraded
		afterwards = proceed
	case c.isExcused:
		deadline = max(deadline, c.deadlines.excused)
	}
	if c.duration() < deadline {
		return wait
	}
	return afterwards
}

// evaluate returns the decision of several checks, and the first health that has led to it.
func evaluate(checks []check) (worst decision, cause health) {
	for _, c := range checks {
		if d := c.decide(); d > worst {
			worst = d
			cause = c.health
		}
	}
	return worst, cause
}
