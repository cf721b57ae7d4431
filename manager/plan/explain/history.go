package explain

import (
	"fmt"
	"slices"
	"time"

	"shoal/api/failure"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// explainHistory adds the recent failures of a service, whose tasks may be gone.
func explainHistory(v *state.View, now time.Time, why *finding) {
	s := v.Service(why.ID)
	if s == nil {
		return
	}
	explainStackDeploy(v, s, now, why)
	summary := query.FailureSummary(v, s, now)
	if summary.LastDay == 0 {
		return
	}
	why.Evidence = append(why.Evidence, fmt.Sprintf("%s; see `shoal service failures --logs %s`", summary.Text(now), s.Spec.Name))
	if summary.Crashing && why.about == nil {
		why.Cause += "; its containers have failed repeatedly: " + summary.Last.Message
	}
}

// explainStackDeploy adds the last deploy of the service's stack, if the service made it fail.
func explainStackDeploy(v *state.View, s *state.Service, now time.Time, why *finding) {
	history, _ := query.Failures(v, failure.Query{Service: s.ID}, now) // the service exists
	i := slices.IndexFunc(history.Failures, func(f failure.Failure) bool {
		return f.ID == query.Deref(v.FailureCount(state.StackSubject(f.Stack))).Deploy.ID
	})
	if i < 0 {
		return
	}
	f := history.Failures[i]
	why.Evidence = append(why.Evidence, fmt.Sprintf("the last deploy of stack %s failed %s ago: %s; see `shoal service failures --logs %s`",
		f.Stack, max(0, now.Sub(f.At)).Round(time.Second), f.Message, s.Spec.Name))
}
