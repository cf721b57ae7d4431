package explain

import (
	"fmt"
	"slices"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/manager/plan/query"
)

// Host explains the routes of a host.
func Host(status ingress.Status, host string) api.Why {
	why := api.Why{Kind: "route", Name: host, State: "serving"}
	var problems, facts []string
	for _, r := range status.Routes {
		if r.Host == host {
			problems = append(problems, r.Problems...)
			if r.IsRefusal() && len(r.Problems) == 0 {
				problems = append(problems, fmt.Sprintf(`%s gets the status %d, because its labels or its manifest cannot be served as written`,
					r.Match(), r.Respond))
			}
			if r.Maintenance {
				problems = append(problems, fmt.Sprintf(`the host is in maintenance: end that with "shoal route maintenance off %s"`, host))
			}
			facts = append(facts, fmt.Sprintf("%s leads to %s; ready tasks: %d; certificate: %s", r.URL, r.Target(), r.Ready, r.Certificate))
			if r.HasDefaultPrivateAccess() {
				facts = append(facts, r.URL+` responds to public addresses with 403; to accept them, set allow to 0.0.0.0/0 and ::/0`)
			} else if len(r.Allow) > 0 {
				facts = append(facts, fmt.Sprintf("%s responds with 403 to clients outside %v", r.URL, r.Allow))
			}
		}
	}
	problems = slices.Compact(append(problems, status.NodeProblems()...))
	if len(problems) > 0 {
		why.State, why.Cause, problems = "degraded", problems[0], problems[1:]
	}
	why.Evidence = query.Bounded(slices.Concat(problems, status.Skipped, facts))
	return why
}
