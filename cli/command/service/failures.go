package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/failure"
	"shoal/cli/command"
	"shoal/cli/format"
)

func serviceFailures(s *command.Shell) *command.Command {
	var q failure.Query
	l, f := command.NewList("IDs")
	f.Text(&q.Stack, "stack", "Only show this stack's services and deploys")
	f.Toggle(&q.Logs, "logs", "Show the last log lines of each failure")
	return &command.Command{
		Name: "failures", Operands: "[OPTIONS] [SERVICE]", Short: "List crashes, restarts, failed job runs and failed deploys",
		Long:  "Lists the failures of the last 7 days, newest first. The service may have been removed.",
		Flags: f, Max: 1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			if q.Logs && !s.Structured() && (l.Quiet || l.Format != "") {
				return errors.New("--logs cannot be combined with --format or --quiet: use --logs --output json")
			}
			if len(args) > 0 {
				q.Service = args[0]
			}
			found, err := apiClient.Failures(ctx, q)
			if err != nil {
				return err
			}
			s.Report(found)
			if q.Logs {
				format.WriteFailureLogs(s.Out, found.Failures)
				return nil
			}
			return format.Write(s.Out, format.Failures(), l.Format, l.Quiet, format.FailureRows(found.Failures))
		}),
	}
}

// warnOfFailures adds recent failures to `service ls`. They go to standard error, because scripts parse the table.
func warnOfFailures(ctx context.Context, s *command.Shell, apiClient *client.Client, services []api.Service) {
	found, err := apiClient.Failures(ctx, failure.Query{Limit: 1})
	if err != nil {
		fmt.Fprintf(s.Err, "WARNING: cannot read the recent failures: %v\n", err)
		return
	}
	var lines []string
	for _, listed := range services {
		if summary := found.Services[listed.ID]; summary.LastDay > 0 {
			lines = append(lines, listed.Spec.Name+": "+summary.Text(time.Now()))
		}
	}
	if len(lines) > 0 {
		slices.Sort(lines)
		fmt.Fprintf(s.Err, "\n%s\nRun \"shoal service failures --logs\" for details.\n", strings.Join(lines, "\n"))
	}
}
