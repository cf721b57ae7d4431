// Package election relates the managers' election timeout to the round trip between them.
package election

import "time"

const (
	// DefaultTimeout applies to a daemon without the setting.
	DefaultTimeout = 500 * time.Millisecond
	// MaxTimeout is the most that the daemon accepts.
	MaxTimeout = 2 * time.Second

	// neededTrips is how many round trips an election timeout must cover, so that one lost packet starts no election.
	neededTrips = 5
	// suggestedTrips leaves room for a round trip that varies.
	suggestedTrips = 8
)

// Timeout returns the current timeout if it suits the round trip, and otherwise a longer one.
func Timeout(current, roundTrip time.Duration) time.Duration {
	if neededTrips*roundTrip <= current || current >= MaxTimeout {
		return current
	}
	return min((suggestedTrips*roundTrip).Truncate(time.Second)+time.Second, MaxTimeout)
}
