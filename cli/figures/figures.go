// Package figures implements --since for `service top`, `node top` and `route ls`, and prints logged requests.
package figures

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/api/client"
	"shoal/api/usage"
	"shoal/cli/command"
	"shoal/internal/text/plain"
	"shoal/internal/text/timeutil"
)

// Times are shown in the local zone, and in a form that --since accepts.
const (
	minuteLayout = "2006-01-02T15:04"
	secondLayout = "2006-01-02T15:04:05"
)

// AddSince adds --since. Without the flag, since stays zero.
func AddSince(f *command.Flags, since *time.Time, help string) {
	f.Func(func(text string) (err error) {
		now := time.Now()
		*since, err = timeutil.ParseMoment(text, now)
		if err != nil {
			return err
		}
		return usage.CheckRange(*since, time.Time{}, now)
	}, "string", "since", help)
}

// Fetch returns the figures, and says on standard error what they lack.
func Fetch(ctx context.Context, s *command.Shell, api *client.Client, q usage.Query) (usage.Figures, error) {
	f, err := api.Figures(ctx, q)
	if err != nil {
		return f, err
	}
	s.Warn(Gaps("figures", f.Missing, f.Warnings))
	isKnown := func(p usage.Point) bool { return p.Tasks != nil || p.Requests != nil }
	first := slices.IndexFunc(f.Points, isKnown)
	switch {
	case first < 0:
		fmt.Fprintln(s.Err, "There are no figures for this range yet.")
	case f.Points[first].Time.After(q.Since):
		fmt.Fprintf(s.Err, "There are no figures from before %s.\n", f.Points[first].Time.Local().Format(minuteLayout))
	}
	return f, nil
}

// Gaps returns a line for each node that has reported nothing, or has lost something.
func Gaps(what string, missing []usage.MissingNode, warnings []string) (lines []string) {
	for _, n := range missing {
		lines = append(lines, plain.Line(fmt.Sprintf("no %s from %s: %s", what, n.Name, n.Error), 0))
	}
	for _, warning := range warnings {
		lines = append(lines, plain.Line("WARNING: "+warning, 0))
	}
	return lines
}

// Second formats a time for --since and --until.
func Second(t time.Time) string { return t.Local().Format(secondLayout) }
