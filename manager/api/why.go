package api

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/manager/plan/explain"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func (a *API) why(v *state.View, r *http.Request) (api.Why, error) {
	ref := r.PathValue("id")
	why, err := whyFiltered(r.Context(), a.explainer(), v, ref)
	if host := routedHost(v, ref); err != nil && host != "" {
		status := a.routeStatus(r.Context(), v)
		status.Skipped = skippedRoutes(v, v.ServicesOfHost(host))
		return explain.Host(status, host), nil
	}
	// A short name, such as db, is often the start of some task's ID as well.
	isIDPrefix := why.Name != ref && why.ID != ref && strings.HasPrefix(why.ID, ref)
	if (err != nil || isIDPrefix) && v.HasStack(ref) {
		return a.whyStack(r.Context(), v, ref)
	}
	if err == nil {
		why.Evidence = append(why.Evidence, a.problemsOf(r.Context(), v, why.ID)...)
	}
	return why, err
}

func (a *API) whyStack(ctx context.Context, v *state.View, name string) (api.Why, error) {
	why, err := explain.Stack(query.Deref(query.PresentStack(v, name, time.Now())), func(serviceID string) (api.Why, error) {
		return whyFiltered(ctx, a.explainer(), v, serviceID)
	})
	var serviceIDs []string
	for s := range v.ServicesOfStack(name) {
		serviceIDs = append(serviceIDs, s.ID)
	}
	why.Evidence = append(why.Evidence, a.problemsOf(ctx, v, serviceIDs...)...)
	return why, err
}

// problemsOf returns what is wrong with some services or nodes, their volumes and their routes.
func (a *API) problemsOf(ctx context.Context, v *state.View, ids ...string) []string {
	problems := a.problems(ctx)
	lines := problemEvidence(v, problems, ids...)
	if slices.ContainsFunc(ids, func(id string) bool { return v.Service(id).Routed() }) {
		lines = append(lines, a.routeProblems(ctx, v, ids...)...)
	}
	return lines
}

// routeProblems returns what is wrong with the routes of services although they have ready tasks.
func (a *API) routeProblems(ctx context.Context, v *state.View, serviceIDs ...string) (problems []string) {
	for _, route := range a.routeStatus(ctx, v).Routes {
		if slices.Contains(serviceIDs, route.ServiceID) && route.Ready > 0 {
			problems = append(problems, route.Problems...)
		}
	}
	return problems
}

func (a *API) explainer() explain.Explainer {
	return explain.Explainer{Peers: a.config.Peers(), RoleWaits: a.config.RoleWaits, Witness: a.config.Witness, Failures: a.config.Failures}
}

func whyConnection(v *state.View, r *http.Request) (api.Why, error) {
	return explain.Connection(v, r.PathValue("id"), r.URL.Query().Get("to"))
}
