package api

import (
	"net/http"
	"slices"
	"strconv"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/audit"
	"shoal/raftstore/state"
)

// listAudits answers with the newest changes, oldest first.
func (a *API) listAudits(w http.ResponseWriter, r *http.Request, v *state.View) error {
	last := 100
	if text := r.FormValue("last"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return apierr.Invalid("invalid value for last: %q: must be a positive integer", text)
		}
		last = n
	}
	all := slices.Collect(v.Audits())
	all = all[max(0, len(all)-last):]
	out := make([]api.Audit, 0, len(all))
	for _, s := range all {
		out = append(out, presentAudit(s))
	}
	return writeJSON(w, out)
}

func presentAudit(s *state.Audit) api.Audit {
	return api.Audit{At: s.Time(), Who: s.Who, Call: s.Call, What: s.What, Action: audit.Action(s)}
}
