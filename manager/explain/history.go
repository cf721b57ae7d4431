package explain

import (
	"fmt"
	"time"

	"shoal/manager/query"
	"shoal/raftstore/state"
)

// explainHistory adds the recent failures of a service, whose tasks may be gone.
func explainHistory(v *state.View, now time.Time, why *finding) {
	s := v.Service(why.ID)
	if s == nil {
		return
	}
	summary := query.FailureSummary(v, s, now)
	if summary.LastDay == 0 {
		return
	}
	why.Evidence = append(why.Evidence, fmt.Sprintf("%s; see `shoal service failures --logs %s`", summary.Text(now), s.Spec.Name))
	if summary.Crashing && why.about == nil {
		why.Cause += "; its containers have failed repeatedly: " + summary.Last.Message
	}
}
