package control

import (
	"time"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// BeginRebalance says what rebalancing a service will do, and whether it is to begin.
func BeginRebalance(v *state.View, s *state.Service, now time.Time) (b api.Balance, needed bool, err error) {
	advice := scheduler.AdviseMoves(v, []*state.Service{s}, true, now)[0]
	b = query.Balance(v, s, advice)
	if !b.Asked && advice.Held != "" && !advice.Soon {
		return b, false, apierr.RPCPrecondition("service %s cannot be rebalanced now: %s", s.Spec.Name, advice.Held)
	}
	needed = !b.Asked && (len(advice.Moves) > 0 || advice.Soon)
	b.Asked = b.Asked || needed
	return b, needed, nil
}

// PlanRebalance asks for the moves. Should they be impossible by now, the
// scheduler closes the matter.
func PlanRebalance(v *state.View, id string, needed bool, now time.Time) []state.Change {
	old := v.Service(id)
	if old == nil || !needed || !old.RebalanceAsked.IsZero() {
		return nil
	}
	next := *old
	next.RebalanceAsked = now
	return []state.Change{state.Put(&next)}
}
