// Package service implements `shoal service`, `shoal autoscale` and `shoal rebalance`.
package service

import (
	"context"
	"errors"
	"fmt"

	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/command/container"
	"shoal/cli/progress"
	"shoal/internal/text/lazyregexp"
)

// Command returns `shoal service`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "service", Short: "Manage services",
		Commands: []*command.Command{
			serviceCreate(s), serviceInspect(s), serviceList(s), container.ServiceLogs(s), servicePs(s),
			serviceRemove(s), serviceScale(s), serviceTop(s), serviceUpdate(s), serviceRestart(s), serviceRollback(s), serviceFailures(s),
			serviceHistory(s), serviceDiff(s), servicePause(s), serviceResume(s), servicePromote(s), serviceAbort(s),
		},
	}
}

func serviceCreate(s *command.Shell) *command.Command {
	var (
		f        = newServiceFlags(false)
		name     string
		mode     = "replicated"
		envFiles []string
	)
	f.Add(opts.NewListOptsRef(&f.groups.add, command.ValidateKey), "list", "group-add", "Alias for --group") // docker run's name
	f.Text(&name, "name", "Service name").Def("generated")
	f.Choice(&mode, "mode", "Service mode", "replicated", "global", "replicated-job", "global-job").Def(`"replicated"`)
	f.Add(opts.NewListOptsRef(&envFiles, command.ValidateKey), "list", "env-file", "Read in a file of environment variables")
	return &command.Command{
		Name: "create", Operands: "[OPTIONS] IMAGE [COMMAND] [ARG...]", Short: "Create a new service",
		Long: "Waits until the service has converged, unless --detach is given. Flags end at IMAGE: what follows is the command.\n\n" +
			"Exit codes: 0 converged, 1 rejected or not converging, 124 timed out, 125 bad flag, 130 interrupted (the operation continues).",
		Flags: f.Flags, Min: 1, Max: -1, StopAtOperand: true,
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			return runServiceCreate(ctx, s, apiClient, f, name, mode, envFiles, args)
		}),
	}
}

func runServiceCreate(ctx context.Context, s *command.Shell, apiClient *client.Client, f *serviceFlags, name, mode string, envFiles, args []string) error {
	spec, err := f.newSpec(name, mode, envFiles, args)
	if err != nil {
		return err
	}
	hint(s, f.Flags, args[1:])
	var auth string
	if f.registryAuth {
		if auth, err = s.RegistryAuth(args[0]); err != nil {
			return err
		}
	}
	if err := f.lookUp(ctx, apiClient, &spec); err != nil {
		return err
	}
	var warning string
	if !f.noResolveImage {
		warning = command.PinImage(ctx, apiClient, &spec.TaskTemplate, auth)
	}
	run, err := f.applyRun(nil)
	if err != nil {
		return err
	}
	if err := f.applyAddresses(ctx, apiClient, run); err != nil {
		return err
	}
	extended := api.ServiceSpec{ServiceSpec: spec, RegistryAuth: auth}
	if !nothing(run) {
		extended.Run = run
	}
	if extended.Settings, err = f.applySettings(api.Settings{}, spec.Name); err != nil {
		return err
	}
	created, err := apiClient.CreateService(ctx, extended)
	if err != nil {
		return err
	}
	s.Warn(append(created.Warnings, warning))
	fmt.Fprintln(s.Out, created.ID)
	if f.wait.Detach {
		return nil
	}
	ref := created.ID
	if name != "" {
		ref = name // what the user knows it by
	}
	return progress.Wait(ctx, s, apiClient, f.wait, ref)
}

// newSpec makes the spec of a new service, refusing what cannot be right.
func (f *serviceFlags) newSpec(name, mode string, envFiles, args []string) (swarm.ServiceSpec, error) {
	spec := newSpec()
	if f.Changed("name") {
		if err := checkName(name); err != nil {
			return spec, err
		}
	}
	if err := command.CheckImage(args[0]); err != nil {
		return spec, err
	}
	m, err := f.mode(mode)
	if err != nil {
		return spec, err
	}
	env, err := readEnvFiles(envFiles)
	if err != nil {
		return spec, fmt.Errorf("--env-file: %w", err)
	}
	f.env.add = append(env, f.env.add...)
	spec.Name, spec.Mode = name, m
	spec.TaskTemplate.ContainerSpec.Image = args[0]
	if len(args) > 1 {
		spec.TaskTemplate.ContainerSpec.Args = args[1:]
	}
	return spec, f.apply(&spec)
}

var serviceNamePattern = lazyregexp.New(`^[a-zA-Z0-9](?:[-_]*[A-Za-z0-9]+)*$`)

func checkName(name string) error {
	const longest = 63 // a DNS label
	if !serviceNamePattern.MatchString(name) {
		return command.BadFlag("name", name, "must be letters and digits, with dashes and underscores between them")
	}
	if len(name) > longest {
		return command.BadFlag("name", name, "must be at most %d characters long", longest)
	}
	return nil
}

// hint warns about what looks like a flag of ours after the image.
func hint(s *command.Shell, f *command.Flags, args []string) {
	for _, arg := range args {
		if arg == "--" {
			return
		}
		if len(arg) > 2 && arg[:2] == "--" && f.Find(command.KeyOf(arg[2:])) != nil {
			fmt.Fprintf(s.Err, "WARNING: %s follows the image and is passed to the container's command; put shoal flags before the image\n", arg)
			return
		}
	}
}

func serviceRemove(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "rm", Aliases: []string{"remove"}, Operands: "SERVICE [SERVICE...]", Short: "Remove one or more services",
		Min: 1, Max: -1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			var errs []error
			for _, arg := range args {
				if err := apiClient.ServiceRemove(ctx, arg); err != nil {
					errs = append(errs, err)
					continue
				}
				fmt.Fprintln(s.Out, arg)
			}
			s.Warn(strandedJobs(ctx, apiClient, args))
			return errors.Join(errs...)
		}),
	}
}
