package api

import (
	"net/http"
	"strconv"
	"time"

	"shoal/api/overview"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func (a *API) overview(v *state.View, r *http.Request) (overview.Overview, error) {
	q, err := overviewQuery(r)
	if err != nil {
		return overview.Overview{}, err
	}
	out, err := query.Overview(v, q, a.config.Peers(), time.Now())
	if err != nil {
		return out, err
	}
	worst := worstByObject(a.problems(r.Context()))
	for i := range out.Nodes {
		out.Nodes[i].Problem = worst[out.Nodes[i].ID]
	}
	for i := range out.Services {
		out.Services[i].Problem = worst[out.Services[i].ID]
	}
	return out, nil
}

func overviewQuery(r *http.Request) (q overview.Query, err error) {
	q = overview.Query{Service: r.FormValue("service"), Stack: r.FormValue("stack"), Node: r.FormValue("node")}
	if q.Service != "" && q.Stack+q.Node != "" || q.Stack != "" && q.Node != "" {
		return q, apierr.Invalid("only one of service, stack and node can be given")
	}
	if q.Offset, err = countParam(r, "offset"); err != nil {
		return q, err
	}
	if q.Limit, err = countParam(r, "limit"); err == nil && q.Limit > overview.MaxTasks {
		err = apierr.Invalid("invalid value for limit: %d: must be at most %d", q.Limit, overview.MaxTasks)
	}
	return q, err
}

func countParam(r *http.Request, name string) (int, error) {
	text := r.FormValue(name)
	if text == "" {
		return 0, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return 0, apierr.Invalid("invalid value for %s: %q: must be a non-negative integer", name, text)
	}
	return n, nil
}
