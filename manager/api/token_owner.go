package api

import (
	"net/http"
	"strings"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/text/plain"
	"shoal/manager/authz"
	"shoal/manager/controller/login"
	"shoal/manager/plan/lineage"
	"shoal/raftstore/state"
)

func checkOwner(owner string) error {
	const maxBytes = 200
	if owner == "" || plain.Line(strings.TrimSpace(owner), maxBytes) != owner {
		return apierr.Invalid("invalid owner %.80q: use a name or an e-mail address of at most %d bytes", owner, maxBytes)
	}
	return nil
}

func transferToken(v *state.View, r *http.Request, update access.UpdateRequest) ([]state.Change, error) {
	return lineage.PlanTransfer(v, pathRef(r), authz.CallerOf(r.Context()), update.Owner)
}

func (a *API) removeTokensOf(w http.ResponseWriter, r *http.Request) error {
	owner := r.URL.Query().Get("owner")
	return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
		changes, names := login.PlanOwnerRemoval(v, owner)
		if len(changes) == 0 {
			return nil, outcome{}, apierr.NotFound("owner", owner)
		}
		response, err := encode(names)
		return changes, outcome{http.StatusOK, response}, err
	})
}
