package controller

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"shoal/internal/backoff"
)

// Pace is the pause after a round, during which changes accumulate. The pause is
// as long as the round took, within these limits.
type Pace struct{ Min, Max time.Duration }

// Every returns a fixed pace.
func Every(d time.Duration) Pace { return Pace{d, d} }

// Round reconciles what has changed. It returns when to run again even without a
// change, or the zero time.
type Round func(ctx context.Context) (due time.Time, err error)

// Loop runs round at once, after every change, when it is due, and when a backoff
// ends. It returns the first error of round or ctx.
func Loop(ctx context.Context, store Store, pace Pace, round Round) error {
	t := trackerOf(ctx)
	if t == nil {
		t = newTracker("standalone", slog.Default(), newMetrics(nil))
		ctx = context.WithValue(ctx, trackerKey{}, t)
	}
	for {
		changed := store.Changed() // taken before the round reads, so no change is missed
		started := time.Now()
		due, err := round(ctx)
		if err != nil {
			return err
		}
		took := time.Since(started)
		t.duration.WithLabelValues(t.name).Observe(took.Seconds())
		for _, f := range t.current() {
			if f.RetryAt.After(started) {
				due = Earlier(due, f.RetryAt)
			}
		}
		if err := backoff.Pause(ctx, min(max(took, pace.Min), pace.Max)); err != nil {
			return err
		}
		if err := backoff.Until(ctx, changed, due); err != nil {
			return err
		}
	}
}

// RetryDue reports whether the backoff of an object has ended. It is for rounds
// that otherwise do nothing without a relevant change.
func RetryDue(ctx context.Context) bool {
	t := trackerOf(ctx)
	return t != nil && slices.ContainsFunc(t.current(), func(f Failure) bool { return time.Since(f.RetryAt) >= 0 })
}

// Earlier returns the earlier of two due times, where zero means never.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
