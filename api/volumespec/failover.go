package volumespec

import "time"

// Failover promotes the standby copy automatically when the volume's node is lost.
type Failover struct {
	// After is how long the volume's tasks may run while their node cannot reach the leader.
	After time.Duration
	// MaxLoss is the longest period of writes that a promotion may discard.
	MaxLoss time.Duration
}

// The default and the range of Failover.After.
const (
	DefaultFailoverAfter = 30 * time.Second
	MinFailoverAfter     = 15 * time.Second
	MaxFailoverAfter     = 10 * time.Minute
)
