// Package tick times periodic work so that it happens on the whole seconds of the clock.
//
// An idle process spends far more on each wake-up than on the work itself. Timers that end together cost one.
package tick

import (
	"context"
	"time"

	"shoal/internal/backoff"
)

// early is how far a timer may end ahead of the wall clock.
const early = 5 * time.Millisecond

// Until returns the time from now to the last whole second within the period.
// A period below a second divides the clock by its own length.
func Until(now time.Time, period time.Duration) time.Duration {
	return now.Add(period + min(early, period/2)).Truncate(min(period, time.Second)).Sub(now)
}

// After is time.After for the next round of periodic work.
func After(period time.Duration) <-chan time.Time { return time.After(Until(time.Now(), period)) }

// Wait waits for the next round of periodic work, or until ctx ends, which is the error.
func Wait(ctx context.Context, period time.Duration) error {
	return backoff.Pause(ctx, Until(time.Now(), period))
}
