package api

import (
	"net/http"

	"shoal/api"
	"shoal/raftstore/state"

	"shoal/manager/explain"
)

func (a *API) why(v *state.View, r *http.Request) (api.Why, error) {
	why, err := whyFiltered(r.Context(), a.explainer(), v, r.PathValue("id"))
	if host := routedHost(v, r.PathValue("id")); err != nil && host != "" {
		return explain.Host(a.routeStatus(r.Context(), v), host), nil
	}
	if err == nil && v.Service(why.ID).Routed() {
		for _, route := range a.routeStatus(r.Context(), v).Routes {
			if route.ServiceID == why.ID && route.Ready > 0 {
				why.Evidence = append(why.Evidence, route.Problems...)
			}
		}
	}
	return why, err
}

func (a *API) explainer() explain.Explainer {
	return explain.Explainer{Peers: a.config.Peers(), RoleWaits: a.config.RoleWaits, Witness: a.config.Witness, Failures: a.config.Failures}
}

func whyConnection(v *state.View, r *http.Request) (api.Why, error) {
	return explain.Connection(v, r.PathValue("id"), r.URL.Query().Get("to"))
}
