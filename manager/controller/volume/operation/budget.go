package operation

import (
	"fmt"
	"slices"

	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// budgetWait says which disruption budget keeps the move of a drain from stopping its tasks, or
// returns "". A user who moves a single volume asks for exactly that disruption.
func budgetWait(v *state.View, op *state.VolumeOperation) string {
	if op.Type != typeMove || op.Step != stepCopy {
		return ""
	}
	s, status := disruption.BlockingMove(v, op)
	if s == nil {
		return ""
	}
	for o := range v.VolumeOperations("") {
		if !o.Done && o.Drain != nil && slices.Contains(o.Drain.Moves, op.ID) {
			return fmt.Sprintf("waiting for the disruption budget of service %s: %v", s.Spec.Name, status)
		}
	}
	return ""
}

func withinBudget(v *state.View, op *state.VolumeOperation) bool { return budgetWait(v, op) == "" }
