package api

import (
	"net/http"
	"time"

	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func (a *API) promoteService(w http.ResponseWriter, r *http.Request) error {
	full, err := boolParam(r, "full")
	if err != nil {
		return err
	}
	return a.steer(control.Promote(full))(w, r)
}

func (a *API) promoteStack(w http.ResponseWriter, r *http.Request) error {
	full, err := boolParam(r, "full")
	if err != nil {
		return err
	}
	return a.steerStack(func(v *state.View, name string, now time.Time) ([]state.Change, error) {
		return control.PlanStackPromote(v, name, full, now)
	})(w, r)
}

// steerStack responds with the stack as the request leaves it. Unlike a deploy, it works during an operation of a release.
func (a *API) steerStack(plan func(v *state.View, name string, now time.Time) ([]state.Change, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		name, now := r.PathValue("name"), time.Now().UTC()
		return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
			if query.PresentStack(v, name, now) == nil {
				return nil, outcome{}, apierr.NotFound("stack", name)
			}
			changes, err := plan(v, name, now)
			if err != nil {
				return nil, outcome{}, err
			}
			draft := state.NewDraft(v)
			if err := draft.Add(changes); err != nil {
				return nil, outcome{}, err
			}
			body, err := encode(query.PresentStack(draft.View(), name, now))
			return changes, outcome{http.StatusOK, body}, err
		})
	}
}
