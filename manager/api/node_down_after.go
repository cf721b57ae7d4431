package api

import (
	"net/http"

	"shoal/api"
	"shoal/manager/plan/control"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

func (a *API) setDownAfter(w http.ResponseWriter, r *http.Request, request api.NodeDownAfter, body []byte) error {
	if err := validate.Outage("DownAfter", request.DownAfter); err != nil {
		return err
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := control.PlanNodeDownAfter(v, r.PathValue("id"), request.DownAfter)
		return changes, outcome{status: http.StatusOK}, err
	})
}
