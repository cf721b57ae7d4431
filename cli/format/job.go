package format

import (
	"cmp"
	"sort"
	"strconv"
	"strings"
	"time"

	"shoal/api/jobspec"
)

// JobRow is a line of `job ls`.
type JobRow struct {
	Active                                                         int
	ID, LastRun, Name, NextRun, Policy, Schedule, Status, TimeZone string
}

// Jobs is the table of `job ls`.
func Jobs() Table {
	return Table{
		Default: "{{.Name}}\t{{.Schedule}}\t{{.TimeZone}}\t{{.Status}}\t{{.Active}}\t{{.LastRun}}\t{{.NextRun}}",
		Quiet:   "{{.Name}}",
		Headers: map[string]string{
			"ID": "ID", "Name": "NAME", "Schedule": "SCHEDULE", "TimeZone": "TIME ZONE", "Policy": "POLICY",
			"Status": "STATUS", "Active": "ACTIVE", "LastRun": "LAST RUN", "NextRun": "NEXT RUN",
		},
	}
}

// JobRows returns rows in natural order of their names.
func JobRows(jobs []jobspec.Job, now time.Time) []JobRow {
	rows := make([]JobRow, 0, len(jobs))
	for _, j := range jobs {
		r := JobRow{ID: j.ID, Name: j.Name, Active: j.Active, Status: "unscheduled", NextRun: timestamp(j.NextRun)}
		if j.Policy != nil {
			r.Policy = j.Policy.String()
		}
		if j.Policy.Scheduled() {
			r.Schedule, r.TimeZone, r.Status = strings.Join(j.Policy.Cron, "; "), cmp.Or(j.Policy.TimeZone, "UTC"), "scheduled"
		}
		if after := j.Policy.Predecessors(); len(after) > 0 {
			r.Schedule = "after " + strings.Join(after, ", ")
			r.TimeZone = ""
		}
		if j.Policy.IsManual() {
			r.Status = "manual"
			r.TimeZone = ""
		}
		if j.Paused {
			r.Status = "paused"
		}
		if j.Stopped {
			r.Status = "stopped"
		}
		if j.Last != nil {
			r.LastRun = string(j.Last.State) + " " + Ago(j.Last.FinishedAt, now)
		}
		rows = append(rows, r)
	}
	sort.SliceStable(rows, func(i, j int) bool { return NaturalLess(rows[i].Name, rows[j].Name) })
	return rows
}

// RunRow is a line of `job history`.
type RunRow struct {
	Duration, ExitCode, ID, Message        string
	Revision                               uint64
	ScheduledAt, StartedAt, State, Trigger string
}

// Runs is the table of `job history`.
func Runs() Table {
	return Table{
		Default: "{{.ID}}\t{{.Trigger}}\t{{.ScheduledAt}}\t{{.State}}\t{{.Duration}}\t{{.ExitCode}}\t{{.Revision}}\t{{.Message}}",
		Headers: map[string]string{
			"ID": "ID", "Trigger": "TRIGGER", "ScheduledAt": "SCHEDULED", "StartedAt": "STARTED", "State": "STATE",
			"Duration": "DURATION", "ExitCode": "EXIT CODE", "Revision": "REVISION", "Message": "MESSAGE",
		},
	}
}

// RunRows returns a row for each run. Runs without a scheduled time show when they were requested.
func RunRows(runs []jobspec.Run, trunc bool, now time.Time) []RunRow {
	rows := make([]RunRow, 0, len(runs))
	for _, run := range runs {
		r := RunRow{
			ID: run.ID, Trigger: string(run.Trigger), State: string(run.State), Revision: run.Revision, Message: run.Message,
			ScheduledAt: timestamp(cmp.Or(run.ScheduledAt, run.CreatedAt)), StartedAt: timestamp(run.StartedAt),
		}
		if trunc {
			r.ID = TruncateID(r.ID)
		}
		if !run.StartedAt.IsZero() {
			r.Duration = max(cmp.Or(run.FinishedAt, now).Sub(run.StartedAt), 0).Round(100 * time.Millisecond).String()
		}
		if run.ExitCode != nil {
			r.ExitCode = strconv.Itoa(*run.ExitCode)
		}
		rows = append(rows, r)
	}
	return rows
}

func timestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}
