package explain

import (
	"fmt"
	"strings"
	"time"

	"shoal/api/autoscale"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// explainAutoscaler adds the autoscaler's state. It becomes the cause if all tasks run.
func explainAutoscaler(v *state.View, s *state.Service, allRun bool, now time.Time, why *finding) {
	if !query.HasAutoscaler(s) {
		return
	}
	status, message := query.AutoscalerState(v, s, now)
	why.Evidence = append(why.Evidence, strings.TrimSuffix(fmt.Sprintf("autoscaler is %s: %s", status, message), ": "))
	if !allRun {
		return
	}
	switch status { //nolint:exhaustive // the other states are no cause
	case autoscale.Sleeping:
		why.Cause = "the service is idle, so the autoscaler scaled it to 0; a connection or a signal wakes it"
	case autoscale.Stopped:
		why.fix("shoal autoscale resume " + s.Spec.Name)
	case autoscale.Limited:
		why.Cause = "the service cannot grow: it " + message
		if query.Deref(query.Deref(v.Autoscaler(s.ID)).Shortfall).AtQuota {
			why.fix("free some of what `shoal quota ls` shows, or ask an admin to raise the quota")
			return
		}
		why.fix("add a node, or check the reservations with `shoal service top " + s.Spec.Name + "`")
	case autoscale.Failing:
		why.Cause = "the service does not shrink while a signal is unavailable: " + message
	}
}
