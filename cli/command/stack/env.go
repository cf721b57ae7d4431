package stack

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/load/compose"
)

// EnvCommand returns `shoal env`.
func EnvCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "env", Short: "Manage the variables that a stack has stored",
		Commands: []*command.Command{envList(s), envSet(s), envUnset(s), envExport(s)},
	}
}

// variableRow is a line of env ls.
type variableRow struct{ Name, Source, Updated string }

func envList(s *command.Shell) *command.Command {
	var form string
	var quiet bool
	f := &command.Flags{}
	f.AddFormat(&form)
	f.Toggle(&quiet, "quiet,q", "Only display names")
	run := func(ctx context.Context, api *client.Client, args []string) error {
		variables, err := api.StackVariables(ctx, args[0])
		if err != nil {
			return err
		}
		var rows []variableRow
		for _, v := range variables {
			rows = append(rows, variableRow{Name: v.Name, Source: sourceOf(v), Updated: format.Ago(v.UpdatedAt, time.Now())})
		}
		headers := map[string]string{"Name": "NAME", "Source": "SOURCE", "Updated": "UPDATED"}
		table := format.Table{Default: "{{.Name}}\t{{.Source}}\t{{.Updated}}", Quiet: "{{.Name}}", Headers: headers}
		return format.Write(s.Out, table, form, quiet, rows)
	}
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS] STACK", Short: "List the variables of a stack, without their values",
		Flags: f, Min: 1, Max: 1, Completes: "stack", Run: onStack(s, run),
	}
}

func sourceOf(v stackspec.Variable) string {
	switch {
	case v.IsOverride():
		return "env " + string(v.Origin)
	case v.File != "":
		return v.File
	}
	return string(v.Origin)
}

func envExport(s *command.Shell) *command.Command {
	run := func(ctx context.Context, api *client.Client, args []string) error {
		stored, err := storedInputs(ctx, api, args[0])
		if err != nil {
			return err
		}
		variables, ambiguous := exported(stored.Inputs.Variables)
		if len(ambiguous) > 0 {
			s.Warn([]string{"left out, because the env files of services disagree on them: " + strings.Join(ambiguous, ", ")})
		}
		_, err = io.WriteString(s.Out, compose.FormatVariables(variables))
		return err
	}
	return &command.Command{
		Name: "export", Operands: "STACK", Short: "Print the variables of a stack with their values, as an env file",
		Long: "The output has the stack's passwords. The audit log records who has read it.",
		Min:  1, Max: 1, Completes: "stack", Run: onStack(s, run),
	}
}

// exported returns each name once. The value for interpolation precedes those of env_file.
func exported(stored []stackspec.Variable) (variables []stackspec.Variable, ambiguous []string) {
	for _, v := range stored {
		isOther := func(o stackspec.Variable) bool { return o.Name == v.Name && o.Value != v.Value }
		isInterpolated := func(o stackspec.Variable) bool { return o.Name == v.Name && o.Origin != stackspec.FromEnvFile }
		switch {
		case v.Origin == stackspec.FromUnset:
		case isInterpolated(v):
			variables = append(variables, v)
		case slices.ContainsFunc(stored, isInterpolated):
		case slices.ContainsFunc(stored, isOther):
			ambiguous = append(ambiguous, v.Name)
		default:
			variables = append(variables, v)
		}
	}
	return slices.CompactFunc(variables, func(a, b stackspec.Variable) bool { return a.Name == b.Name }), slices.Compact(ambiguous)
}

// storedInputs fails if the stack has none.
func storedInputs(ctx context.Context, api *client.Client, name string) (stackspec.StoredInputs, error) {
	stored, err := api.StackInputs(ctx, name)
	if err == nil && stored.Inputs == nil {
		err = fmt.Errorf(`stack %s has stored no variables: deploy it once with "shoal deploy %[1]s"`, name)
	}
	return stored, err
}
