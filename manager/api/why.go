package api

import (
	"net/http"
	"time"

	"shoal/manager/explain"
)

func (a *API) why(w http.ResponseWriter, r *http.Request) error {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	out, err := a.explainer().Why(r.Context(), v, r.PathValue("id"), time.Now())
	if err != nil {
		return err
	}
	return writeJSON(w, out)
}

func (a *API) explainer() explain.Explainer {
	return explain.Explainer{Peers: a.config.Peers(), RoleWaits: a.config.RoleWaits, Witness: a.config.Witness, Failures: a.config.Failures}
}
