package format

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"shoal/api/appspec"
	"shoal/api/stackspec"
)

// ReleaseRow is a line of `app ls` or `app history`.
type ReleaseRow struct {
	AppVersion, Chart, Description, Name string
	Revision                             uint64
	Snapshot, Status, Updated, UpdatedAt string
	Author                               string `json:",omitempty"`
}

// Releases is the table of `app ls`.
func Releases() Table {
	return Table{
		Default: "{{.Name}}\t{{.Revision}}\t{{.Updated}}\t{{.Status}}\t{{.Chart}}\t{{.AppVersion}}",
		Quiet:   "{{.Name}}",
		Headers: map[string]string{
			"Name": "NAME", "Revision": "REVISION", "Updated": "UPDATED", "UpdatedAt": "UPDATED AT", "Status": "STATUS",
			"Chart": "CHART", "AppVersion": "APP VERSION", "Snapshot": "SNAPSHOT", "Description": "DESCRIPTION", "Author": "AUTHOR",
		},
	}
}

// ReleaseHistory is the table of `app history`.
func ReleaseHistory() Table {
	return Table{
		Default: "{{.Revision}}\t{{.Updated}}\t{{.Status}}\t{{.Chart}}\t{{.AppVersion}}\t{{.Snapshot}}\t{{.Description}}\t{{.Author}}",
		Quiet:   "{{.Revision}}",
		Headers: Releases().Headers,
	}
}

// NewReleaseRow returns the row of one revision.
func NewReleaseRow(name string, r appspec.Revision, now time.Time) ReleaseRow {
	row := ReleaseRow{
		Name: name, Revision: r.Number, Status: string(r.Status), Chart: chartName(r.Chart), AppVersion: r.Chart.AppVersion, Author: r.Author,
		Updated: Ago(r.UpdatedAt, now), UpdatedAt: r.UpdatedAt.UTC().Format(time.RFC3339), Description: strings.Join(strings.Fields(r.Description), " "),
	}
	if r.Snapshot != nil {
		row.Snapshot = r.Snapshot.Name
	}
	return row
}

func chartName(c appspec.Chart) string { return c.Name + "-" + c.Version }

// ReleaseStatus is what `app status` prints.
type ReleaseStatus struct {
	Name        string
	Revision    uint64
	Status      appspec.Status
	Chart       appspec.Chart
	Description string
	UpdatedAt   time.Time
	Services    []stackspec.Progress `json:",omitempty"`
	// Operation is the one in progress, or else the most recent.
	Operation   *appspec.Operation `json:",omitempty"`
	FailedHooks []appspec.Step     `json:",omitempty"`
	KeptVolumes []string           `json:",omitempty"`
	Notes       string             `json:",omitempty"`
}

// WriteReleaseStatus prints a status for people.
func WriteReleaseStatus(w io.Writer, s ReleaseStatus, now time.Time) error {
	tw := tabwriter.NewWriter(w, 0, 1, 2, ' ', 0)
	fmt.Fprintf(tw, "NAME:\t%s\nREVISION:\t%d\nSTATUS:\t%s\nCHART:\t%s\n", s.Name, s.Revision, s.Status, chartName(s.Chart))
	fmt.Fprintf(tw, "UPDATED:\t%s\nDESCRIPTION:\t%s\n", Ago(s.UpdatedAt, now), s.Description)
	if len(s.KeptVolumes) > 0 {
		fmt.Fprintf(tw, "KEPT VOLUMES:\t%s\n", strings.Join(s.KeptVolumes, ", "))
	}
	if len(s.Services) > 0 {
		fmt.Fprint(tw, "\nSERVICES:\n")
	}
	for _, p := range s.Services {
		state := "converged"
		if !p.Converged {
			state = strings.TrimSuffix("not converged: "+p.Message, ": ")
		}
		fmt.Fprintf(tw, "  %s\t%d/%d\t%s\n", p.Name, p.Running, p.Desired, state)
	}
	if s.Operation != nil {
		writeOperation(tw, *s.Operation, now)
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	for _, hook := range s.FailedHooks {
		fmt.Fprintln(w)
		WriteHookLogs(w, hook)
	}
	if s.Notes != "" {
		fmt.Fprintf(w, "\nNOTES:\n%s\n", strings.TrimSpace(s.Notes))
	}
	return nil
}

// writeOperation omits a successful operation whose result is the revision itself.
func writeOperation(w io.Writer, o appspec.Operation, now time.Time) {
	switch {
	case !o.Done():
		fmt.Fprintf(w, "\nOPERATION: %s in progress, started %s\n", o.Type, Ago(o.StartedAt, now))
	case o.RolledBack:
		fmt.Fprintf(w, "\nOPERATION: %s failed and was rolled back %s: %s\n", o.Type, Ago(o.FinishedAt, now), o.Error)
	case o.Error != "":
		fmt.Fprintf(w, "\nOPERATION: %s failed %s: %s\n", o.Type, Ago(o.FinishedAt, now), o.Error)
	case o.Type == appspec.OpTest:
		fmt.Fprintf(w, "\nOPERATION: test succeeded %s\n", Ago(o.FinishedAt, now))
	default:
		return
	}
	for i, step := range o.Steps {
		fmt.Fprintf(w, "  %s\t%s\n", StepTitle(o, i), step.State)
	}
}

// StepTitle numbers and describes a step, and marks those that undo a failure.
func StepTitle(o appspec.Operation, i int) string {
	title := fmt.Sprintf("%d. %s", i+1, o.Steps[i])
	if o.Type != appspec.OpUninstall && o.Steps[i].Type != appspec.StepWait &&
		slices.ContainsFunc(o.Steps[:i], func(s appspec.Step) bool { return s.State == appspec.StepFailed }) {
		title += " (rollback)"
	}
	return title
}

// WriteHookLogs prints the result and the stored output of a hook.
func WriteHookLogs(w io.Writer, hook appspec.Step) {
	if strings.TrimSpace(hook.Logs) == "" {
		fmt.Fprintf(w, "No logs of %s (%s).\n", hook, hook.State)
		return
	}
	if hook.Type == appspec.StepHook {
		fmt.Fprintf(w, "Logs of %s (%s):\n", hook, hook.State)
	} else {
		fmt.Fprintln(w, "Logs of the service that failed:")
	}
	for line := range strings.Lines(hook.Logs) {
		fmt.Fprintf(w, "  %s\n", strings.TrimRight(line, "\r\n"))
	}
}
