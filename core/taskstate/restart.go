package taskstate

import (
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/backoff"
)

// This file applies Docker's restart policy. The leader does that when it replaces a task,
// and a node when it restarts one without a leader. A nil policy is the default.

// What the policy leaves open.
const (
	DefaultRestartDelay = 5 * time.Second // Docker Swarm's
	// QuickRun is the time within which a failure counts as part of a crash loop.
	QuickRun = 10 * time.Second
	// MaxRestartDelay bounds the delay in a crash loop.
	MaxRestartDelay = 5 * time.Minute
	// minCrashDelay is what the delay of a crash loop grows from when the policy's is zero.
	minCrashDelay = 500 * time.Millisecond
)

// Exited reports whether a task in this state has ended without being stopped. Only that counts as an attempt.
func Exited(s State) bool {
	return s == Complete || s == Failed || s == Rejected
}

// AllowsRestart reports whether p restarts a task that has reached a state at a time.
func AllowsRestart(p *swarm.RestartPolicy, s State, at time.Time, past History) bool {
	if p == nil {
		return true
	}
	switch {
	case p.Condition == swarm.RestartPolicyConditionNone:
		return false
	case p.Condition == swarm.RestartPolicyConditionOnFailure && s == Complete:
		return false
	case p.MaxAttempts == nil || *p.MaxAttempts == 0 || !Exited(s):
		return true
	}
	attempts := past.Count
	if window(p) > 0 {
		attempts = uint64(len(within(past.Recent, at, window(p))))
	}
	return attempts < *p.MaxAttempts
}

// NextRestart returns the history with one more restart, and the delay of that restart.
// isQuick means that the task has failed within QuickRun.
func NextRestart(p *swarm.RestartPolicy, past History, isQuick bool, now time.Time) (History, time.Duration) {
	next := History{Count: past.Count + 1}
	if window(p) > 0 {
		next.Recent = append(within(past.Recent, now, window(p)), now)
	}
	if isQuick {
		next.Quick = past.Quick + 1
	}
	return next, delay(p, next.Quick)
}

// delay doubles with each quick failure in a row beyond the first.
func delay(p *swarm.RestartPolicy, quick int) time.Duration {
	d := DefaultRestartDelay
	if p != nil && p.Delay != nil {
		d = *p.Delay
	}
	if quick <= 1 {
		return d
	}
	return max(d, backoff.Step(max(d, minCrashDelay), MaxRestartDelay, quick-1))
}

func window(p *swarm.RestartPolicy) time.Duration {
	if p == nil || p.Window == nil {
		return 0
	}
	return *p.Window
}

// within returns the times that lie in the window before end.
func within(times []time.Time, end time.Time, window time.Duration) []time.Time {
	var kept []time.Time
	for _, t := range times {
		if !t.Before(end.Add(-window)) {
			kept = append(kept, t)
		}
	}
	return kept
}
