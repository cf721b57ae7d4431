package api

import (
	"net/http"

	"shoal/api/quotaspec"
	"shoal/internal/apierr"
	"shoal/manager/authz"
	"shoal/manager/plan/quota"
	"shoal/raftstore/state"
)

func (a *API) addQuotaRoutes(add func(method, pattern string, h handler)) {
	add("GET", quotaspec.Path, reader(a, func(v *state.View, r *http.Request) ([]quotaspec.Status, error) {
		return quota.List(v.Whole(), authz.CallerOf(r.Context()).Rights), nil
	}))
	add("POST", quotaspec.Path, withBody(a.putQuota))
	add("DELETE", quotaspec.Path+"/{name}", a.changer(quota.PlanRemoval))
}

func (a *API) putQuota(w http.ResponseWriter, r *http.Request, spec quotaspec.Spec, body []byte) error {
	if err := spec.Validate(); err != nil {
		return apierr.Invalid("%v", err)
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := quota.PlanPut(v, spec)
		if err != nil {
			return nil, outcome{}, err
		}
		draft := state.NewDraft(v)
		if err := draft.Add(changes); err != nil {
			return nil, outcome{}, err
		}
		response, err := encode(quota.Describe(draft.View(), spec, true))
		return changes, outcome{http.StatusOK, response}, err
	})
}
