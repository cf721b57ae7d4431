package stack

import (
	"context"
	"errors"

	"shoal/cli/command"
	"shoal/cli/load/compose"
	"shoal/cli/load/kube"
)

// unnamedStack is the name under which files are checked if they have none.
const unnamedStack = "stack"

const configHelp = `Needs no cluster. Prints the warnings and mistakes that a deploy would find in the files on standard error.
Without --check, only a mistake that prevents merging the files fails the command.
The managers have further rules, which 'shoal stack plan' checks.

Exit codes with --check: 0 no mistakes, even with warnings; 1 mistakes; 125 bad flag.`

// configFlags are those of stack config.
type configFlags struct {
	compose    composeFlags
	raw, check bool
}

func stackConfig(s *command.Shell) *command.Command {
	var c configFlags
	f := &command.Flags{}
	c.compose.addFiles(f)
	c.compose.ageKey = AddAgeKeyFlag(f)
	f.Toggle(&c.raw, "skip-interpolation", "Merge the files without interpolating variables")
	f.Toggle(&c.check, "check", "Only check the files or Kubernetes manifests, and exit with 1 if they have mistakes")
	return &command.Command{
		Name: "config", Operands: "[OPTIONS]", Short: "Check compose files, and print them after merging and interpolation",
		Long: configHelp, Flags: f, Max: 0,
		Run: func(ctx context.Context, _ []string) error { return runStackConfig(ctx, s, c) },
	}
}

func runStackConfig(ctx context.Context, s *command.Shell, c configFlags) error {
	if c.check && c.raw {
		return &command.ExitError{Code: command.CodeFlag, Err: errors.New("--check needs the values of variables: omit --skip-interpolation")}
	}
	options := c.compose.options(s.In, "")
	in, err := kube.Read(options.Files, s.In)
	if err != nil {
		return err
	}
	if in.Manifests != nil {
		return checkManifests(s, c, in.Manifests)
	}
	options.Streams = in.Streams
	if options.Decrypt, err = c.compose.ageKey.Decrypter(s); err != nil {
		return err
	}
	if c.check {
		return checkCompose(ctx, s, options)
	}
	if err := compose.Merged(ctx, s.Out, options, c.raw); err != nil || c.raw {
		return err
	}
	if err := checkCompose(ctx, s, options); err != nil {
		s.Warn([]string{"A deploy would refuse these files, and --check would exit with 1:", err.Error()})
	}
	return nil
}

func checkCompose(ctx context.Context, s *command.Shell, options compose.Options) error {
	project, warnings, err := compose.Check(ctx, options, unnamedStack)
	s.Warn(warnings)
	if err != nil {
		return err
	}
	return errors.Join(project.CheckBuilds(), project.LocateError(checkSpec(project.Name, &project.Spec)))
}

// checkManifests only warns of a Secret or ConfigMap that the files lack, because the cluster may have it.
func checkManifests(s *command.Shell, c configFlags, files []kube.File) error {
	if !c.check {
		return errors.New("the files are Kubernetes manifests, which are not merged: check them with 'shoal stack config --check'")
	}
	result, err := kube.Translate(unnamedStack, files, kube.Options{IgnoreKinds: c.compose.ignoreKinds})
	s.Warn(result.Warnings)
	if err != nil {
		return err
	}
	return result.LocateError(checkSpec(unnamedStack, &result.Spec))
}
