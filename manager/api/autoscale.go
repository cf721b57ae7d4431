package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api/autoscale"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/quota"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

func (a *API) addAutoscaleRoutes(add func(method, pattern string, h handler)) {
	const all, one = "/shoal/v1/autoscalers", "/shoal/v1/autoscalers/{id}"
	add("GET", all, reader(a, a.listAutoscalers))
	add("GET", one, inspector(a, query.FindAutoscaled, a.presentAutoscaler))
	add("GET", one+"/history", inspector(a, query.FindAutoscaled, scalingHistory))
	add("POST", one, writer(a, validate.Policy, func(v *state.View, r *http.Request, p autoscale.Policy) ([]state.Change, error) {
		return control.PlanAutoscaleSet(v, r.PathValue("id"), &p, time.Now().UTC())
	}))
	add("DELETE", one, a.changer(func(v *state.View, ref string) ([]state.Change, error) {
		return control.PlanAutoscaleSet(v, ref, nil, time.Now().UTC())
	}))
	for _, verb := range []string{"pause", "resume"} {
		add("POST", one+"/"+verb, a.changer(func(v *state.View, ref string) ([]state.Change, error) {
			return control.PlanAutoscalePause(v, ref, verb == "pause")
		}))
	}
}

func (a *API) presentAutoscaler(v *state.View, s *state.Service) autoscale.Status {
	var last autoscale.Observation
	if a.config.Autoscaling != nil {
		last = a.config.Autoscaling(s.ID)
	}
	status := query.PresentAutoscaler(v, s, last, time.Now())
	if allowed, reason := quota.Replicas(v.Whole(), s, query.Deref(s.AutoscalePolicy()).Min); reason != "" {
		status.Warnings = append(status.Warnings, fmt.Sprintf("service %s can have only %d replicas, which is below its minimum: %s", s.Spec.Name, allowed, reason))
	}
	return status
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

func scalingHistory(v *state.View, s *state.Service) []autoscale.Decision {
	return query.ScalingHistory(v, s.ID)
}
