// Package job implements `shoal job`.
package job

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/client"
	"shoal/api/jobspec"
	"shoal/cli/command"
	"shoal/cli/format"
)

// Command returns `shoal job`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "job", Short: "Manage scheduled jobs and their runs",
		Commands: []*command.Command{
			list(s), run(s), history(s), logs(s), stop(s),
			forEach(s, "pause", "Pause the schedules of jobs; active runs continue", (*client.Client).PauseJob),
			forEach(s, "resume", "Resume the schedules of jobs, without catching up", (*client.Client).ResumeJob),
		},
	}
}

func list(s *command.Shell) *command.Command {
	l, f := command.NewList("names", "name")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List jobs with their last and next runs", Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			jobs, err := api.ListJobs(ctx)
			if err != nil {
				return err
			}
			jobs = slices.DeleteFunc(jobs, func(j jobspec.Job) bool { return !l.Filter.Value().FuzzyMatch("name", j.Name) })
			s.Report(jobs)
			return format.Write(s.Out, format.Jobs(), l.Format, l.Quiet, format.JobRows(jobs, time.Now()))
		}),
	}
}

func history(s *command.Shell) *command.Command {
	l, f := command.NewList("IDs", "state", "trigger")
	f.Toggle(&l.NoTrunc, "no-trunc", "Do not truncate IDs")
	return &command.Command{
		Name: "history", Operands: "[OPTIONS] JOB", Short: "List the runs of a job, newest first", Flags: f, Min: 1, Max: 1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			runs, err := api.ListJobRuns(ctx, args[0])
			if err != nil {
				return err
			}
			filter := l.Filter.Value()
			runs = slices.DeleteFunc(runs, func(r jobspec.Run) bool {
				return !filter.ExactMatch("state", string(r.State)) || !filter.ExactMatch("trigger", string(r.Trigger))
			})
			s.Report(runs)
			return format.Write(s.Out, format.Runs(), l.Format, l.Quiet, format.RunRows(runs, !l.NoTrunc, time.Now()))
		}),
	}
}

func stop(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "stop", Operands: "JOB [RUN]", Short: "Stop one run of a job, or all its active runs", Min: 1, Max: 2, Completes: "service",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			if len(args) > 1 && args[1] == "" {
				return errors.New("RUN is empty: give the ID of a run, or omit it to stop all")
			}
			if err := api.StopJob(ctx, args[0], strings.Join(args[1:], "")); err != nil {
				return err
			}
			fmt.Fprintln(s.Out, args[len(args)-1])
			return nil
		}),
	}
}

// forEach returns a command that calls do for each job, and prints those that succeed.
func forEach(s *command.Shell, name, short string, do func(*client.Client, context.Context, string) error) *command.Command {
	return &command.Command{
		Name: name, Operands: "JOB [JOB...]", Short: short, Min: 1, Max: -1, Completes: "service",
		Run: s.ForEach(do),
	}
}
