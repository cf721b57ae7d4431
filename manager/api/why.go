package api

import (
	"net/http"

	"shoal/api"
	"shoal/raftstore/state"

	"shoal/manager/explain"
)

func (a *API) why(v *state.View, r *http.Request) (api.Why, error) {
	return whyFiltered(r.Context(), a.explainer(), v, r.PathValue("id"))
}

func (a *API) explainer() explain.Explainer {
	return explain.Explainer{Peers: a.config.Peers(), RoleWaits: a.config.RoleWaits, Witness: a.config.Witness, Failures: a.config.Failures}
}

func whyConnection(v *state.View, r *http.Request) (api.Why, error) {
	return explain.Connection(v, r.PathValue("id"), r.URL.Query().Get("to"))
}
