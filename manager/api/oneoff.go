package api

import (
	"net/http"
	"time"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/authz"
	"shoal/manager/controller/oneoff"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

func (a *API) createOneOff(w http.ResponseWriter, r *http.Request, in stackspec.OneOffRequest, body []byte) error {
	serviceID := id.New()
	response, err := encode(api.OneOff{ServiceID: serviceID})
	if err != nil {
		return err
	}
	if in.Undeployed != nil {
		return a.createUndeployed(w, r, in, body, serviceID, outcome{http.StatusOK, response})
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		s, err := query.FindService(v, r.PathValue("id"))
		if err != nil {
			return nil, outcome{}, err
		}
		changes, err := oneoff.PlanCreate(v, s, serviceID, in.OneOffRequest, time.Now().UTC())
		return changes, outcome{http.StatusOK, response}, err
	})
}

// createUndeployed is createOneOff for a service that the request defines.
func (a *API) createUndeployed(w http.ResponseWriter, r *http.Request, in stackspec.OneOffRequest, body []byte, serviceID string, created outcome) error {
	u := in.Undeployed
	if rights := authz.CallerOf(r.Context()).Rights; rights != nil {
		if err := rbac.CheckStack(rights.Deploying(), u.Stack); err != nil {
			return err
		}
	}
	if err := deploy.CheckStack(u.Stack, &u.Spec); err != nil {
		return err
	}
	sentOf(r.Context()).body = &stackspec.Deploy{Spec: u.Spec} // so that checkSent knows what it refers to
	a.refreshStackVolumes(r.Context(), &u.Spec)
	hosts := a.hostNetworksFor(r.Context(), u.Stack, &u.Spec)
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		now := time.Now().UTC()
		p, err := deploy.PlanUndeployed(v, u, hosts, now)
		if err != nil {
			return nil, outcome{}, err
		}
		changes, err := oneoff.PlanUndeployed(p, serviceID, in.OneOffRequest, now)
		return changes, created, err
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
