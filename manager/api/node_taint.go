package api

import (
	"net/http"

	"shoal/api"
	"shoal/manager/plan/control"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

func (a *API) taintNode(w http.ResponseWriter, r *http.Request, request api.NodeTaints, body []byte) error {
	version, err := versionParam(r, "node")
	if err != nil {
		return err
	}
	if err := validate.Taints(request.Taints); err != nil {
		return err
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := control.PlanNodeTaints(v, r.PathValue("id"), version, request.Taints)
		return changes, outcome{status: http.StatusOK}, err
	})
}
