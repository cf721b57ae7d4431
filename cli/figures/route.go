package figures

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/api/usage"
	"shoal/cli/format"
	"shoal/internal/text/plain"
	"shoal/internal/text/timeutil"
)

type routeRow struct{ Route, Service, Requests, Failed, Held, P50, P95, P99 string }

// WriteRoutes prints `route ls --since`. The format "json" prints the API's objects.
func WriteRoutes(w io.Writer, template string, quiet bool, routes []usage.RouteFigures) error {
	if template == "json" {
		return format.Write(w, format.Table{}, template, false, routes)
	}
	rows := make([]routeRow, len(routes))
	for i, r := range routes {
		q := r.Requests
		rows[i] = routeRow{
			Route: plain.Line(r.Route, 0), Service: serviceOf(r), Requests: strconv.FormatInt(q.Count, 10), Failed: failed(q.Failures, q.Count),
			Held: strconv.FormatInt(q.Held, 10), P50: latency(q.P50), P95: latency(q.P95), P99: latency(q.P99),
		}
	}
	err := format.Write(w, format.Table{
		Default: "{{.Route}}\t{{.Service}}\t{{.Requests}}\t{{.Failed}}\t{{.Held}}\t{{.P50}}\t{{.P95}}\t{{.P99}}", Quiet: "{{.Route}}",
		Headers: map[string]string{
			"Route": "ROUTE", "Service": "SERVICE", "Requests": "REQUESTS", "Failed": "FAILED", "Held": "HELD", "P50": "P50", "P95": "P95", "P99": "P99",
		},
	}, template, quiet, rows)
	isDefaultTable := !quiet && (template == "" || template == "table")
	if err != nil || !isDefaultTable {
		return err
	}
	return writeFailurePeriods(w, routes)
}

func serviceOf(r usage.RouteFigures) string {
	switch {
	case r.Service == "":
		return "(service removed)"
	case r.Removed:
		return r.Service + " (route removed)"
	}
	return r.Service
}

// writeFailurePeriods prints a second table if any route was failing.
func writeFailurePeriods(w io.Writer, routes []usage.RouteFigures) error {
	type row struct {
		start                                        time.Time
		Since, Until, Length, Route, Service, Failed string
	}
	var rows []row
	for _, r := range routes {
		for _, p := range r.Failing {
			rows = append(rows, row{
				start: p.Since, Since: p.Since.Local().Format(minuteLayout), Until: p.Until.Local().Format(minuteLayout),
				Length: timeutil.FormatDuration(p.Until.Sub(p.Since)), Route: plain.Line(r.Route, 0), Service: serviceOf(r),
				Failed: failed(p.Failures, p.Requests),
			})
		}
	}
	if len(rows) == 0 {
		return nil
	}
	slices.SortStableFunc(rows, func(a, b row) int { return a.start.Compare(b.start) })
	fmt.Fprintln(w)
	return format.Write(w, format.Table{
		Default: "{{.Since}}\t{{.Until}}\t{{.Length}}\t{{.Route}}\t{{.Service}}\t{{.Failed}}",
		Headers: map[string]string{
			"Since": "FAILING SINCE", "Until": "UNTIL", "Length": "LENGTH", "Route": "ROUTE", "Service": "SERVICE", "Failed": "FAILED",
		},
	}, "", false, rows)
}

type requestRow struct{ Time, ID, Status, Latency, Method, Host, Path, Service, Task, Node, Note string }

// WriteRequests prints `route logs`. The format "json" prints the API's objects.
func WriteRequests(w io.Writer, template string, requests []usage.LoggedRequest) error {
	if template == "json" {
		return format.Write(w, format.Table{}, template, false, requests)
	}
	text := func(s string) string { return plain.Line(s, 0) }
	rows := make([]requestRow, len(requests))
	for i, r := range requests {
		rows[i] = requestRow{
			Time: Second(r.Time), ID: text(r.ID), Status: strconv.Itoa(r.Status), Latency: latency(r.Latency),
			Method: text(r.Method), Host: text(r.Host), Path: text(r.Path),
			Service: text(r.Service), Task: text(r.TaskID), Node: text(r.Node), Note: text(noteOf(r)),
		}
	}
	return format.Write(w, format.Table{
		Default: "{{.Time}}\t{{.ID}}\t{{.Status}}\t{{.Latency}}\t{{.Service}}\t{{.Node}}\t{{.Method}} {{.Host}}{{.Path}}\t{{.Note}}",
		Headers: map[string]string{
			"Time": "TIME", "ID": "ID", "Status": "STATUS", "Latency": "LATENCY", "Method": "METHOD", "Host": "HOST", "Path": "/PATH",
			"Service": "SERVICE", "Task": "TASK", "Node": "PROXY", "Note": "NOTE",
		},
	}, template, false, rows)
}

func noteOf(r usage.LoggedRequest) string {
	if r.Omitted == 0 {
		return r.Reason
	}
	return strings.TrimSpace(fmt.Sprintf("%s (%d more left out)", r.Reason, r.Omitted))
}

func failed(failures, requests int64) string {
	if failures == 0 {
		return "0"
	}
	return fmt.Sprintf("%d (%.3g%%)", failures, max(100*float64(failures)/float64(max(requests, 1)), 0.001))
}

func latency(d time.Duration) string {
	switch {
	case d == 0:
		return none
	case d >= time.Second:
		return d.Round(100 * time.Millisecond).String()
	}
	return max(d.Round(time.Millisecond), time.Millisecond).String()
}
