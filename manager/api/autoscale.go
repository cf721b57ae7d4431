package api

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api/autoscale"
	"shoal/manager/control"
	"shoal/manager/query"
	"shoal/manager/validate"
	"shoal/raftstore/state"
)

func (a *API) addAutoscaleRoutes(add func(method, pattern string, h handler)) {
	const all, one = "/shoal/v1/autoscalers", "/shoal/v1/autoscalers/{id}"
	add("GET", all, reader(a, a.listAutoscalers))
	add("GET", one, reader(a, a.inspectAutoscaler))
	add("GET", one+"/history", reader(a, scalingHistory))
	add("POST", one, writer(a, validate.Policy, func(v *state.View, r *http.Request, p autoscale.Policy) ([]state.Change, error) {
		return control.PlanAutoscaleSet(v, r.PathValue("id"), &p, time.Now().UTC())
	}))
	add("DELETE", one, a.changeAutoscaler(func(v *state.View, ref string) ([]state.Change, error) {
		return control.PlanAutoscaleSet(v, ref, nil, time.Now().UTC())
	}))
	for _, verb := range []string{"pause", "resume"} {
		add("POST", one+"/"+verb, a.changeAutoscaler(func(v *state.View, ref string) ([]state.Change, error) {
			return control.PlanAutoscalePause(v, ref, verb == "pause")
		}))
	}
}

func (a *API) changeAutoscaler(plan func(v *state.View, ref string) ([]state.Change, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
			changes, err := plan(v, r.PathValue("id"))
			return changes, outcome{status: http.StatusOK}, err
		})
	}
}

func (a *API) presentAutoscaler(v *state.View, s *state.Service) autoscale.Status {
	var last autoscale.Observation
	if a.config.Autoscaling != nil {
		last = a.config.Autoscaling(s.ID)
	}
	return query.PresentAutoscaler(v, s, last, time.Now())
}

func (a *API) listAutoscalers(v *state.View, _ *http.Request) ([]autoscale.Status, error) {
	list := []autoscale.Status{}
	for s := range v.Services() {
		if query.HasAutoscaler(s) {
			list = append(list, a.presentAutoscaler(v, s))
		}
	}
	slices.SortFunc(list, func(x, y autoscale.Status) int { return strings.Compare(x.Service, y.Service) })
	return list, nil
}

func (a *API) inspectAutoscaler(v *state.View, r *http.Request) (autoscale.Status, error) {
	s, err := query.FindAutoscaled(v, r.PathValue("id"))
	if err != nil {
		return autoscale.Status{}, err
	}
	return a.presentAutoscaler(v, s), nil
}

func scalingHistory(v *state.View, r *http.Request) ([]autoscale.Decision, error) {
	s, err := query.FindAutoscaled(v, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return query.ScalingHistory(v, s.ID), nil
}
