package query

import (
	"fmt"
	"time"

	"shoal/api"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// Balances returns what rebalancing would do with each service.
func Balances(v *state.View, services []*state.Service, byHand bool, now time.Time) []api.Balance {
	out := make([]api.Balance, 0, len(services))
	for i, advice := range scheduler.AdviseMoves(v, services, byHand, now) {
		out = append(out, Balance(v, services[i], advice))
	}
	return out
}

// Balance converts the scheduler's advice for clients.
func Balance(v *state.View, s *state.Service, advice scheduler.MoveAdvice) api.Balance {
	b := api.Balance{
		ServiceID: s.ID, Name: s.Spec.Name, Rebalance: v.RebalanceOf(s), Asked: !s.RebalanceAsked.IsZero(),
		Held: advice.Held, Moves: []api.BalanceMove{},
	}
	for _, m := range advice.Moves {
		b.Moves = append(b.Moves, api.BalanceMove{
			Task: fmt.Sprintf("%s.%d", s.Spec.Name, m.Slot), TaskID: m.TaskID, From: HostnameOf(v, m.From), To: HostnameOf(v, m.To), Why: m.Why,
		})
	}
	return b
}
