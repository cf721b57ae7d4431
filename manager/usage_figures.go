package manager

import (
	"net/http"
	"net/url"
	"time"

	"shoal/api/usage"
	"shoal/internal/apierr"
	"shoal/internal/timeutil"
	"shoal/manager/internal/remote/figures"
	"shoal/manager/top"
	"shoal/raftstore/state"
)

func serveFigures[T any](c *nodeClient, read func(figures.Nodes, *state.View, *http.Request) (T, error)) http.HandlerFunc {
	return serveUsage(c, func(_ top.Nodes, v *state.View, r *http.Request) (T, error) {
		return read(figures.Nodes{Transport: c.byID}, v, r)
	})
}

func readFigures(nodes figures.Nodes, v *state.View, r *http.Request) (_ usage.Figures, err error) {
	values := r.URL.Query()
	now := time.Now()
	q := usage.Query{Stack: values.Get("stack"), Services: values["service"], Nodes: values["node"]}
	q.Since, q.Until, err = parseRange(values, now)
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

func readRequestLog(nodes figures.Nodes, v *state.View, r *http.Request) (_ usage.RequestLog, err error) {
	values := r.URL.Query()
	now := time.Now()
	q := usage.LogQuery{
		Stack: values.Get("stack"), Services: values["service"], Host: values.Get("host"), Status: values.Get("status"), ID: values.Get("id"),
	}
	q.Since, q.Until, err = parseRange(values, now)
	if err != nil {
		return usage.RequestLog{}, err
	}
	return nodes.RequestLog(r.Context(), v, q, now)
}

func parseRange(values url.Values, now time.Time) (since, until time.Time, err error) {
	since, err = parseMoment(values, "since", now)
	if err != nil {
		return since, until, err
	}
	until, err = parseMoment(values, "until", now)
	return since, until, err
}

func parseMoment(values url.Values, name string, now time.Time) (time.Time, error) {
	text := values.Get(name)
	if text == "" {
		return time.Time{}, nil
	}
	moment, err := timeutil.ParseMoment(text, now.UTC())
	if err != nil {
		return moment, apierr.Invalid("invalid %s %.60q: %v", name, text, err)
	}
	return moment, nil
}
