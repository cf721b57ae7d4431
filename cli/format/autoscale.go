package format

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"shoal/api/autoscale"
)

// AutoscalerRow is a line of `autoscale ls`.
type AutoscalerRow struct {
	ID, Max, Min, Name, Policy, Replicas, Signals, Status string
}

// WriteAutoscalers prints `autoscale ls`. The format "json" prints the API's objects.
func WriteAutoscalers(w io.Writer, format string, quiet bool, statuses []autoscale.Status) error {
	if format == "json" {
		return Write(w, Table{}, format, false, statuses)
	}
	rows := make([]AutoscalerRow, len(statuses))
	for i, s := range statuses {
		rows[i] = AutoscalerRow{
			ID: s.ServiceID, Name: s.Service, Replicas: fmt.Sprintf("%d/%d", s.Running, s.Replicas),
			Min: "-", Max: "-", Signals: signals(s.Signals, false), Status: AutoscalerStatus(s),
		}
		if !s.Policy.IsZero() { // else the label is invalid
			rows[i].Min, rows[i].Max, rows[i].Policy = strconv.Itoa(s.Policy.Min), strconv.Itoa(s.Policy.Max), s.Policy.String()
		}
	}
	return Write(w, Table{
		Default: "{{.Name}}\t{{.Replicas}}\t{{.Min}}\t{{.Max}}\t{{.Signals}}\t{{.Status}}", Quiet: "{{.Name}}",
		Headers: map[string]string{
			"ID": "ID", "Name": "SERVICE", "Replicas": "REPLICAS", "Min": "MIN", "Max": "MAX", "Policy": "POLICY", "Signals": "SIGNALS", "Status": "STATUS",
		},
	}, format, quiet, rows)
}

// AutoscalerStatus returns the state with its reason, such as "limited: needs 1.5 more CPUs".
func AutoscalerStatus(s autoscale.Status) string {
	switch {
	case s.Message != "":
		return string(s.State) + ": " + s.Message
	case s.State == autoscale.Active && s.Limit != "":
		return fmt.Sprintf("%s: %d recommended (limit: %s)", s.State, s.Recommended, s.Limit)
	}
	return string(s.State)
}

// DecisionRow is a line of `autoscale history`.
type DecisionRow struct {
	Action, Limit, Message, Recommended, Replicas, Signals, Time string
}

// WriteScalingHistory prints `autoscale history`. The format "json" prints the API's objects.
func WriteScalingHistory(w io.Writer, format string, decisions []autoscale.Decision) error {
	if format == "json" {
		return Write(w, Table{}, format, false, decisions)
	}
	rows := make([]DecisionRow, len(decisions))
	for i, d := range decisions {
		rows[i] = DecisionRow{
			Time: d.At.UTC().Format(time.RFC3339), Action: string(d.Action), Replicas: strconv.Itoa(d.To),
			Signals: signals(d.Signals, true), Recommended: strconv.Itoa(d.Recommended), Limit: cmp.Or(d.Limit, "-"), Message: d.Message,
		}
		if d.From != d.To {
			rows[i].Replicas = fmt.Sprintf("%d -> %d", d.From, d.To)
		}
	}
	return Write(w, Table{
		Default: "{{.Time}}\t{{.Action}}\t{{.Replicas}}\t{{.Signals}}\t{{.Recommended}}\t{{.Limit}}\t{{.Message}}",
		Headers: map[string]string{
			"Time": "TIME", "Action": "ACTION", "Replicas": "REPLICAS", "Signals": "SIGNALS", "Recommended": "RECOMMENDED", "Limit": "LIMIT", "Message": "MESSAGE",
		},
	}, format, false, rows)
}

// signals lists values against targets. With details, it adds the tasks that were set
// aside, and each signal's proposal if there are several.
func signals(all []autoscale.Signal, details bool) string {
	texts := make([]string, len(all))
	for i, s := range all {
		var notes []string
		if len(all) > 1 && s.Error == "" {
			notes = append(notes, fmt.Sprintf("proposes %d", s.Proposed))
		}
		if s.Starting > 0 {
			notes = append(notes, fmt.Sprintf("%d starting", s.Starting))
		}
		if s.Missing > 0 {
			notes = append(notes, fmt.Sprintf("%d missing", s.Missing))
		}
		if texts[i] = s.String(); details && len(notes) > 0 {
			texts[i] += " (" + strings.Join(notes, ", ") + ")"
		}
	}
	return cmp.Or(strings.Join(texts, ", "), "-")
}

// PrettyAutoscale prints a policy, which may be nil, for `service inspect --pretty`.
func PrettyAutoscale(w io.Writer, p *autoscale.Policy) {
	if p.IsZero() {
		return
	}
	fmt.Fprintln(w, "Autoscale:")
	for _, pair := range p.Pairs() {
		fmt.Fprintf(w, " %s:\t%s\n", pair.Key, pair.Value)
	}
}
