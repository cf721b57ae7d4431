package api

import (
	"net/http"
	"time"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/internal/controllers/oneoff"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

func (a *API) createOneOff(w http.ResponseWriter, r *http.Request, in api.OneOffRequest, body []byte) error {
	serviceID := id.New()
	response, err := encode(api.OneOff{ServiceID: serviceID})
	if err != nil {
		return err
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		s, err := query.FindService(v, r.PathValue("id"))
		if err != nil {
			return nil, outcome{}, err
		}
		changes, err := oneoff.PlanCreate(v, s, serviceID, in, time.Now().UTC())
		return changes, outcome{http.StatusOK, response}, err
	})
}

func (a *API) renewOneOff(w http.ResponseWriter, r *http.Request, in api.OneOffHeartbeat, body []byte) error {
	serviceID := r.PathValue("id")
	out, err := a.write(r, body, func(v *state.View) ([]state.Change, outcome, error) {
		s := v.Service(serviceID)
		if s == nil || s.OneOff == nil {
			return nil, outcome{}, apierr.NotFound("one-off task", serviceID)
		}
		response, err := encode(oneoff.Status(v, s))
		return oneoff.PlanStart(v, s, in.Start), outcome{http.StatusOK, response}, err
	})
	if err != nil {
		return err
	}
	if a.config.RenewOneOff != nil {
		a.config.RenewOneOff(serviceID)
	}
	writeBody(w, out.status, out.body)
	return nil
}
