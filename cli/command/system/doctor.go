// Package system implements the diagnostic commands: ls, status, why, doctor and version.
package system

import (
	"context"
	"fmt"
	"slices"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/project"
	"shoal/cli/workflow/outside"
)

// codeBad is the exit code of doctor and preflight when something does not work.
const codeBad = 1

// DoctorCommand returns `shoal doctor`.
func DoctorCommand(s *command.Shell) *command.Command {
	var form string
	f := &command.Flags{}
	f.Choice(&form, "format", "Output format", "table", "json").Def("table")
	return &command.Command{
		Name: "doctor", Operands: "[OPTIONS]", Short: "Check node health and connectivity between nodes",
		Long: "Checks every host, and runs a temporary container on each node to test overlay networks, virtual IPs,\npublished ports and DNS. No registry is needed.\n" +
			"From another computer, it also connects to the ports at which the nodes serve routes.\nExits with 1 if something does not work. See also: shoal preflight.",
		Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, _ []string) error {
			d, err := apiClient.Doctor(ctx)
			if err != nil {
				return err
			}
			if outside.IsRemote(s, apiClient) {
				status, err := apiClient.ListRoutes(ctx)
				if err != nil {
					return fmt.Errorf("list the routes: %w", err)
				}
				outside.Diagnose(ctx, apiClient, status, &d)
			}
			s.Report(d)
			if form == "json" {
				if err := s.PrintJSON(d); err != nil {
					return err
				}
			} else if err := format.WriteDiagnosis(s.Out, d); err != nil {
				return err
			}
			return badIf(d.Bad())
		}),
	}
}

// StatusCommand returns `shoal status`.
func StatusCommand(s *command.Shell) *command.Command {
	var form string
	f := &command.Flags{}
	f.Choice(&form, "format", "Output format", "table", "json").Def("table")
	return &command.Command{
		Name: "status", Operands: "[OPTIONS] [NAME]", Short: "Explain the state of an application, or show the health of the cluster",
		Long: "NAME is an application from 'shoal ls', or a service, task, node or URL. Shows what is wrong with it, and the fix.\n" +
			"Without NAME, checks the connected node, and exits with 1 if a check fails. That works without a leader.\n" +
			"A manager also shows the problems of the cluster, as warnings. See also: shoal problems, shoal doctor.",
		Flags: f, Max: 1, Completes: "stack",
		Run: project.Connected(s, func(ctx context.Context, apiClient *client.Client, args []string) error {
			if len(args) > 0 {
				return Explain(ctx, s, apiClient, args[0], form == "json")
			}
			found, err := apiClient.Status(ctx)
			if err != nil {
				return err
			}
			return WriteFindings(s, found, form)
		}),
	}
}

// WriteFindings prints check results and returns an exit error if a check failed.
func WriteFindings(s *command.Shell, found []api.Finding, form string) error {
	s.Report(found)
	if form == "json" {
		if err := s.PrintJSON(found); err != nil {
			return err
		}
	} else if err := format.WriteFindings(s.Out, found); err != nil {
		return err
	}
	return badIf(slices.ContainsFunc(found, func(f api.Finding) bool { return f.Level == api.Bad }))
}

// badIf ends the program without another word: what is bad was printed.
func badIf(bad bool) error {
	if bad {
		return &command.ExitError{Code: codeBad}
	}
	return nil
}
