package stack

import (
	"fmt"
	"slices"
	"time"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// undoRegression rolls back an automatic image update that has gone bad after it had passed, because nobody
// is watching. If the old version may need the old data, that stays a problem for a user to decide.
func undoRegression(v *state.View, s *state.Stack, now time.Time, restore Restore) outcome {
	if s.Fallback == 0 || s.Rollback != nil || !query.IsImageUpdate(v, s) {
		return outcome{}
	}
	services := sorted(v, s.Name)
	i := slices.IndexFunc(services, func(service *state.Service) bool {
		verdict := v.VerdictOf(service)
		return verdict.Is(api.VerdictRegressed) && verdict.StartedAt.Equal(s.Since)
	})
	mayConvert := func(service *state.Service) bool { return mayHaveConvertedData(v, s, service) }
	if i < 0 || slices.ContainsFunc(services, mayConvert) || len(query.Drifted(v, s.Name)) > 0 {
		return outcome{}
	}
	regressed := services[i]
	why := fmt.Sprintf("service %s has gone bad since its image update: %s", regressed.Spec.Name, v.VerdictOf(regressed).Message)
	out := goBack(v, s, why, now, restore)
	out.failed = true
	out.atFault = query.LastTask(v, regressed.ID, s.Since)
	return out
}

// mayHaveConvertedData reports whether the last deploy of a stack has changed a service that writes to a volume, or a migration.
func mayHaveConvertedData(v *state.View, stack *state.Stack, s *state.Service) bool {
	r := v.Revision(s.ID, s.Revision)
	if r != nil && r.CreatedAt.Before(stack.Since) {
		return false
	}
	return v.IsSetup(s) || len(binding.WrittenBy(v, &s.Spec)) > 0
}
