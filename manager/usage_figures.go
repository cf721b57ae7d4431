package manager

import (
	"net/http"
	"time"

	"shoal/api/usage"
	"shoal/internal/apierr"
	"shoal/internal/text/timeutil"
	"shoal/manager/remote/top"
	"shoal/raftstore/state"
)

func serveFigures[T any](c *nodeClient, read func(top.Archives, *state.View, *http.Request) (T, error)) http.HandlerFunc {
	return serveUsage(c, func(_ top.Nodes, v *state.View, r *http.Request) (T, error) {
		return read(top.Archives{Transport: c.byID}, v, r)
	})
}

func readFigures(nodes top.Archives, v *state.View, r *http.Request) (_ usage.Figures, err error) {
	values := r.URL.Query()
	now := time.Now()
	q := usage.Query{Stack: values.Get("stack"), Services: values["service"], Nodes: values["node"]}
	q.Since, q.Until, err = timeutil.ParseRange(values, now)
	if err != nil {
		return usage.Figures{}, err
	}
	if text := values.Get("step"); text != "" {
		q.Step, err = timeutil.ParseDuration(text)
		if err != nil {
			return usage.Figures{}, apierr.Invalid("invalid step %.60q: %v", text, err)
		}
	}
	return nodes.Figures(r.Context(), v, q, now)
}

func readRequestLog(nodes top.Archives, v *state.View, r *http.Request) (_ usage.RequestLog, err error) {
	values := r.URL.Query()
	now := time.Now()
	q := usage.LogQuery{
		Stack: values.Get("stack"), Services: values["service"], Host: values.Get("host"), Status: values.Get("status"), ID: values.Get("id"),
	}
	q.Since, q.Until, err = timeutil.ParseRange(values, now)
	if err != nil {
		return usage.RequestLog{}, err
	}
	return nodes.RequestLog(r.Context(), v, q, now)
}
