package stack

import (
	"context"
	"fmt"
	"strings"
	"time"

	"shoal/api/timeline"
	"shoal/cli/command"
	"shoal/cli/figures"
	"shoal/cli/format"
	"shoal/cli/project"
	"shoal/internal/text/timeutil"
)

// historyFlags are those of shoal history.
type historyFlags struct {
	since, until, format string
	all                  bool
	last                 int64
}

// HistoryCommand returns `shoal history`.
func HistoryCommand(s *command.Shell) *command.Command {
	h := historyFlags{since: "1d", last: timeline.DefaultLimit}
	f := &command.Flags{}
	f.Text(&h.since, "since", "Start at a timestamp, or a duration ago such as 90m or 7d").Def("1d")
	f.Text(&h.until, "until", "End at a timestamp, or a duration ago")
	f.Toggle(&h.all, "all,a", "Show all stacks, also in a project's directory")
	f.Add(&command.Integer{P: &h.last, Min: 1, Max: timeline.MaxLimit}, "int", "last,n", "Number of recent entries to show").Def("1000")
	f.AddFormat(&h.format)
	return &command.Command{
		Name: "history", Operands: "[OPTIONS] [STACK]", Short: "Show what has happened to a stack",
		Long: "Lists deploys, rollbacks, scaling, other changes, kills, failures, backups and problems, oldest first.\n" +
			"STACK defaults to the one that 'shoal deploy' would deploy here. Without one, all stacks and the problems of nodes are shown.\n" +
			"See also: shoal stack history, shoal problems, shoal audit.",
		Flags: f, Max: 1, Completes: "stack",
		Run: withValidStack(func(ctx context.Context, args []string) error { return h.run(ctx, s, strings.Join(args, "")) }),
	}
}

func (h *historyFlags) run(ctx context.Context, s *command.Shell, stack string) error {
	q, err := h.query(stack, time.Now())
	if err != nil {
		return err
	}
	if stack == "" && !h.all {
		q.Stack = project.Here().Stack
	}
	api, err := s.Connect()
	if err != nil {
		return err
	}
	found, err := api.History(ctx, q)
	if err != nil {
		return err
	}
	s.Report(found)
	for _, gap := range found.Gaps {
		fmt.Fprintf(s.Err, "Entries before %s may be missing: %s\n", figures.Second(gap.Before), gap.Reason)
	}
	if len(found.Entries) == 0 {
		fmt.Fprintf(s.Err, "Nothing is recorded since %s; to look further back, use --since\n", figures.Second(q.Since))
		return nil
	}
	return format.Write(s.Out, historyTable(q.Stack == ""), h.format, false, historyRows(found.Entries))
}

func (h *historyFlags) query(stack string, now time.Time) (q timeline.Query, err error) {
	q = timeline.Query{Stack: stack, Limit: int(h.last)}
	if h.all && stack != "" {
		return q, command.BadFlag("all", "true", "cannot be combined with a stack")
	}
	if q.Since, err = timeutil.ParseMoment(h.since, now); err != nil {
		return q, command.BadFlag("since", h.since, "%v", err)
	}
	if h.until == "" {
		return q, nil
	}
	if q.Until, err = timeutil.ParseMoment(h.until, now); err != nil {
		return q, command.BadFlag("until", h.until, "%v", err)
	}
	if q.Until.Before(q.Since) {
		return q, command.BadFlag("until", h.until, "must be after --since, which is %s", h.since)
	}
	return q, nil
}

// historyRow is a line of shoal history.
type historyRow struct {
	Time, Ended, Stack, Service, Kind, Severity, Revision, Author, Commit, Event string
}

func historyTable(withStack bool) format.Table {
	t := format.Table{Default: "{{.Time}}\t{{.Kind}}\t{{.Event}}", Headers: map[string]string{}}
	if withStack {
		t.Default = "{{.Time}}\t{{.Stack}}\t{{.Kind}}\t{{.Event}}"
	}
	for field := range strings.FieldsSeq("Time Ended Stack Service Kind Severity Revision Author Commit Event") {
		t.Headers[field] = strings.ToUpper(field)
	}
	return t
}

func historyRows(entries []timeline.Entry) (rows []historyRow) {
	for _, e := range entries {
		row := historyRow{
			Time: figures.Second(e.At), Stack: e.Stack, Service: e.Service, Kind: string(e.Kind),
			Severity: string(e.Severity), Author: e.Author, Commit: e.Commit.Short(), Event: eventText(e),
		}
		if !e.End.IsZero() {
			row.Ended = figures.Second(e.End)
		}
		if e.Revision != 0 {
			row.Revision = fmt.Sprint(e.Revision)
		}
		rows = append(rows, row)
	}
	return rows
}

func eventText(e timeline.Entry) string {
	text := e.Text
	switch {
	case e.Ongoing:
		text += " (ongoing)"
	case e.Kind == timeline.Problem:
		text += fmt.Sprintf(" (for %s, until %s)", e.End.Sub(e.At).Round(time.Second), endText(e.At.Local(), e.End.Local()))
	}
	if len(e.Details) > 0 {
		text += " [" + strings.Join(e.Details, "; ") + "]"
	}
	return text
}

func endText(start, end time.Time) string {
	if start.Format(time.DateOnly) == end.Format(time.DateOnly) {
		return end.Format(time.TimeOnly)
	}
	return figures.Second(end)
}
