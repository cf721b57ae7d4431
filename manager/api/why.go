package api

import (
	"net/http"

	"shoal/manager/explain"
)

func (a *API) why(w http.ResponseWriter, r *http.Request) error {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	out, err := whyFiltered(r.Context(), a.explainer(), v, r.PathValue("id"))
	if err != nil {
		return err
	}
	return writeJSON(w, out)
}

func (a *API) explainer() explain.Explainer {
	return explain.Explainer{Peers: a.config.Peers(), RoleWaits: a.config.RoleWaits, Witness: a.config.Witness, Failures: a.config.Failures}
}
