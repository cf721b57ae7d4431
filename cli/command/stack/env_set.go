package stack

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/docker/cli/opts"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/load/compose"
	"shoal/cli/localfile"
	"shoal/cli/workflow/stackenv"
)

const overrideHelp = "Deploys the stack's stored files with the change and the running images, so it needs no checkout.\n" +
	"The change outlasts stale files and rollbacks."

// overrides has the new values by name. nil unsets a variable.
type overrides map[string]*string

func newOverrideFlags() *deployFlags {
	d := &deployFlags{Flags: &command.Flags{}}
	d.compose.ageKey = AddAgeKeyFlag(d.Flags)
	d.Toggle(&d.dryRun, "dry-run", dryRunUsage)
	d.addRehearsalFlags()
	d.wait.Add(d.Flags)
	return d
}

func envSet(s *command.Shell) *command.Command {
	d := newOverrideFlags()
	var files []string
	d.Add(opts.NewListOptsRef(&files, nil), "list", "env-file", `Set the variables of a file, or of standard input for "-"`)
	run := func(ctx context.Context, api *client.Client, args []string) error {
		changes, err := readOverrides(ctx, s, files, args[1:])
		if err != nil {
			return err
		}
		return deployOverrides(ctx, s, api, d, args[0], changes)
	}
	return &command.Command{
		Name: "set", Operands: "[OPTIONS] STACK [NAME[=VALUE]...]", Short: "Set variables of a stack, and deploy it",
		Long:  "For a NAME without a value, it asks, or reads standard input without its final newline.\n" + overrideHelp,
		Flags: d.Flags, Min: 1, Max: -1, Completes: "stack", Reports: true, Run: onStack(s, run),
	}
}

func envUnset(s *command.Shell) *command.Command {
	d := newOverrideFlags()
	run := func(ctx context.Context, api *client.Client, args []string) error {
		changes := overrides{}
		for _, name := range args[1:] {
			changes[name] = nil
		}
		return deployOverrides(ctx, s, api, d, args[0], changes)
	}
	return &command.Command{
		Name: "unset", Operands: "[OPTIONS] STACK NAME...", Short: "Remove variables of a stack, and deploy it",
		Long: overrideHelp, Flags: d.Flags, Min: 2, Max: -1, Completes: "stack", Reports: true, Run: onStack(s, run),
	}
}

func readOverrides(ctx context.Context, s *command.Shell, files, operands []string) (overrides, error) {
	changes := overrides{}
	for _, file := range files {
		data, err := localfile.ReadStream(file, s.In, stackspec.MaxInputBytes)
		var variables map[string]string
		if err == nil {
			variables, err = compose.ParseVariables(data)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", localfile.DisplayName(file), err)
		}
		for name, value := range variables {
			changes[name] = &value
		}
	}
	for _, operand := range operands {
		name, value, hasValue := strings.Cut(operand, "=")
		if !hasValue && stackenv.IsName(name) {
			var err error
			if value, err = askValue(ctx, s, name); err != nil {
				return nil, err
			}
		}
		changes[name] = &value
	}
	if len(changes) == 0 {
		return nil, errors.New("nothing to set: pass NAME, NAME=VALUE or --env-file")
	}
	return changes, nil
}

// askValue takes no empty answer, which is also what a closed standard input gives.
func askValue(ctx context.Context, s *command.Shell, name string) (value string, err error) {
	if s.Terminal().Is {
		value, err = s.ReadSecret(ctx, name+": ")
	} else {
		var data []byte
		data, err = localfile.ReadStream("-", s.In, stackspec.MaxInputBytes)
		value = strings.TrimSuffix(strings.TrimSuffix(string(data), "\n"), "\r")
	}
	if err == nil && value == "" {
		err = fmt.Errorf("no value was entered for %s: for an empty one, pass %[1]s=", name)
	}
	return value, err
}

func deployOverrides(ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, name string, changes overrides) error {
	stored, err := storedInputs(ctx, api, name)
	if err != nil {
		return err
	}
	var loader stackenv.LocalLoader
	if loader.Decrypt, err = d.compose.ageKey.Decrypter(s); err != nil {
		return err
	}
	deploy, err := stackenv.Prepare(ctx, api, loader, stackenv.Change{Stack: name, Stored: stored, Values: changes})
	if err != nil {
		return err
	}
	d.plan = d.dryRun && !d.rehearse
	d.source = deploy.Source
	d.stored = &stored
	if !d.plan {
		s.AnnounceCluster()
	}
	for _, note := range deploy.Notes {
		fmt.Fprintln(s.Err, note)
	}
	s.Warn(deploy.Warnings)
	deploy.Request.Plan = d.dryRun
	d.addRehearsal(&deploy.Request)
	deploy.Request.Timeout = d.wait.Timeout
	return runDeploy(ctx, s, api, d, name, deploy.Request)
}
