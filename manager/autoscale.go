package manager

import (
	"fmt"
	"time"

	"shoal/api/autoscale"
	"shoal/manager/query"
	"shoal/overlay/check"
	"shoal/raftstore/state"
)

// autoscaleHealth returns a warning if a service cannot grow, or has a failing signal.
func autoscaleHealth(v *state.View) []check.Finding {
	var problems []string
	for a := range v.Autoscalers() {
		s := v.Service(a.ServiceID)
		if s == nil || a.Shortfall == nil && a.Failure == "" {
			continue
		}
		if status, message := query.AutoscalerState(v, s, time.Now()); status == autoscale.Limited || status == autoscale.Failing {
			problems = append(problems, fmt.Sprintf("service %s is %s: %s", s.Spec.Name, status, message))
		}
	}
	return warnFirst("autoscaling", problems, "run `shoal autoscale ls`")
}
