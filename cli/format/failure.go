package format

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"shoal/api/failure"
	"shoal/internal/text/plain"
)

// FailureRow is a row of `service failures`.
type FailureRow struct {
	ID, Time, Name, Kind, Node, Message string
}

// Failures is the table of `service failures`.
func Failures() Table {
	return Table{
		Default: "{{.Time}}\t{{.Name}}\t{{.Kind}}\t{{.Node}}\t{{.Message}}",
		Headers: map[string]string{"ID": "ID", "Time": "TIME", "Name": "NAME", "Kind": "KIND", "Node": "NODE", "Message": "MESSAGE"},
	}
}

// FailureRows returns a row for each record.
func FailureRows(failures []failure.Failure) []FailureRow {
	rows := make([]FailureRow, len(failures))
	for i, f := range failures {
		name := cmp.Or(f.Task, f.Service, f.Stack)
		if f.OfStack() {
			name = f.Stack
		}
		if f.Container != "" {
			name += " (" + f.Container + ")"
		}
		rows[i] = FailureRow{ID: f.ID, Time: f.At.UTC().Format(time.RFC3339), Name: name, Kind: string(f.Kind), Node: f.Node, Message: f.Message}
	}
	return rows
}

// WriteFailureLogs prints each record with its log lines.
func WriteFailureLogs(w io.Writer, failures []failure.Failure) {
	for i, r := range FailureRows(failures) {
		if r.Node != "" {
			r.Name += " on " + r.Node
		}
		fmt.Fprintf(w, "%s  %s  %s: %s\n", r.Time, r.Name, r.Kind, r.Message)
		fmt.Fprintf(w, "    %s\n\n", strings.ReplaceAll(cmp.Or(failures[i].Logs, "(no output)"), "\n", "\n    "))
	}
}

// WriteLastLogs prints the output of a task that has failed a deploy or an update.
func WriteLastLogs(w io.Writer, taskID, service, text string) {
	const maxLineBytes = 1000
	fmt.Fprintf(w, "Last log lines of task %s of service %s:\n", TruncateID(taskID), service)
	for _, line := range plain.Lines(text, maxLineBytes) {
		fmt.Fprintln(w, "  "+line)
	}
}
