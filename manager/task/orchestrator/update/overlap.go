package update

import (
	"cmp"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

// OverlapLevel is the feature level from which the scheduler records that a task needs the room of its predecessor.
const OverlapLevel = 6

// PrefersOverlap reports whether the old tasks of s serve until their replacements are ready, where their data and
// their nodes allow that. It is the default for a service with routes. A rollback follows the order of updates.
func PrefersOverlap(v *state.View, s *state.Service) bool {
	order := orderOf(s.Spec.UpdateConfig)
	if isRollback(s) {
		order = cmp.Or(orderOf(s.Spec.RollbackConfig), order)
	}
	recreates := s.Scheduling != nil && s.Scheduling.Recreate
	switch {
	case recreates || !v.HasLevel(OverlapLevel):
		return false
	case order == "":
		return s.Routed()
	}
	return order == swarm.UpdateOrderStartFirst
}

func orderOf(c *swarm.UpdateConfig) string {
	if c == nil {
		return ""
	}
	return c.Order
}
