package api

import (
	"net/http"
	"time"

	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// adviseRebalance tells of the services that the parameters name, else of all
// that have several places for their tasks.
func (a *API) adviseRebalance(w http.ResponseWriter, r *http.Request, v *state.View) error {
	var services []*state.Service
	if err := r.ParseForm(); err != nil {
		return apierr.Invalid("invalid query: %v", err)
	}
	for _, ref := range r.Form["service"] {
		s, err := query.FindService(v, ref)
		if err != nil {
			return err
		}
		services = append(services, s)
	}
	if len(services) == 0 {
		for s := range v.Services() {
			if s.Spec.Mode.Replicated != nil {
				services = append(services, s)
			}
		}
	}
	whole := v.Whole() // tasks that the caller cannot see also occupy nodes
	for i, s := range services {
		services[i] = whole.Service(s.ID)
	}
	return writeJSON(w, query.Balances(whole, services, true, time.Now()))
}

// rebalanceService has a service's tasks moved once, whatever its setting is.
// What stands against it now is said at once, as nobody may be there later.
func (a *API) rebalanceService(w http.ResponseWriter, r *http.Request, v *state.View) error {
	now := time.Now().UTC()
	s, err := query.FindService(v, r.PathValue("id"))
	if err != nil {
		return err
	}
	b, needed, err := control.BeginRebalance(v.Whole(), s, now) // not in the plan: it counts all tasks of the cluster
	if err != nil {
		return err
	}
	answer, err := encode(b)
	if err != nil {
		return err
	}
	return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
		return control.PlanRebalance(v, s.ID, needed, now), outcome{http.StatusOK, answer}, nil
	})
}
