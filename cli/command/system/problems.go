package system

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

// ProblemsCommand returns `shoal problems`.
func ProblemsCommand(s *command.Shell) *command.Command {
	var form string
	f := &command.Flags{}
	f.Add((*command.TemplateValue)(&form), "string", "format", "Print with TEMPLATE (Go template) or \"json\"")
	return &command.Command{
		Name: "problems", Operands: "[OPTIONS]", Short: "List what needs attention, with causes and fixes (works without a leader)",
		Long: "Lists the same problems as the dashboard and notifications, the most serious first. Each stays until its\n" +
			"repair is observed, or its object is removed. Exits with 1 if one is more serious than info.\n" +
			"See also: shoal why, shoal notify.",
		Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, _ []string) error {
			problems, err := apiClient.Problems(ctx)
			if errdefs.IsNotFound(err) {
				return errors.New(`this manager does not list problems: upgrade it, or run "shoal status"`)
			}
			if err != nil {
				return err
			}
			s.Report(problems)
			if form == "" {
				format.WriteProblems(s.Out, problems, time.Now())
			} else if err := format.Write(s.Out, format.Table{}, form, false, problems); err != nil {
				return err
			}
			return badIf(slices.ContainsFunc(problems, api.Problem.IsFault))
		}),
	}
}
