package volumespec

import (
	"fmt"
	"strings"
	"time"
)

// Failover continues a volume's tasks on another node when theirs is lost: on the standby copy,
// or on shared storage once the Fence of its class has succeeded.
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

// Fence is how a class keeps a lost node from writing to shared storage: "run:SERVICE", FenceDetach, or "" for no automatic way.
type Fence string

// FenceDetach has the CSI driver take the disk away from the node.
const FenceDetach Fence = "detach"

// FenceRunPrefix is followed by the service whose task powers the node off.
const FenceRunPrefix = "run:"

// Service returns the service that the fence runs, or "".
func (f Fence) Service() string {
	if name, runs := strings.CutPrefix(string(f), FenceRunPrefix); runs {
		return name
	}
	return ""
}

// FailoverRecord describes an automatic failover.
type FailoverRecord struct {
	At       time.Time
	From, To string // hostnames
	// Fence has succeeded, so any node may continue on the same data. To and the times of lost writes are then empty.
	Fence Fence `json:",omitempty"`
	// Writes between LostFrom and LostTo may be only in the old copy, which is in the trash.
	// They are equal if the standby copy had all writes.
	LostFrom, LostTo time.Time
}

// String says what happened, to follow the name of the volume.
func (r FailoverRecord) String() string {
	if r.Fence != "" {
		return fmt.Sprintf("failed over from %s with all writes, after the fence %s had succeeded", r.From, r.Fence)
	}
	if !r.LostTo.IsZero() && r.LostTo.Equal(r.LostFrom) {
		return fmt.Sprintf("failed over from %s to %s with all writes; the old copy is in the trash", r.From, r.To)
	}
	return fmt.Sprintf("failed over from %s to %s; writes between %s and %s may be only in the old copy, which is in the trash",
		r.From, r.To, r.LostFrom.UTC().Format(time.RFC3339), r.LostTo.UTC().Format(time.RFC3339))
}
