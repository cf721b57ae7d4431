package executor

import (
	"testing"

	"shoal/core/assignment"
	"shoal/core/taskstate"
)

// The managers drop reports until the cluster is finalized.
func TestAnEmptyVolumeIsReportedUntilItIsRecorded(t *testing.T) {
	report := &taskstate.Storage{Unwritten: "/data"}
	for _, isKnown := range []bool{false, true} {
		if got := isRecorded(assignment.Task{HasEmptyVolume: isKnown}, report); got != isKnown {
			t.Errorf("the managers know it: %t; it counts as recorded: %t", isKnown, got)
		}
	}
}
