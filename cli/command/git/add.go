package git

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/cli/command"
	"shoal/cli/progress"
)

const addHelp = `Deploys the newest commit and waits for it. If it cannot be read or is refused, nothing is added.
Later commits are deployed when they change the stack's files, with a deployer's token for this stack. One that fails is rolled back.

` + pathHelp

func add(s *command.Shell) *command.Command {
	var isDryRun bool
	f := newSpecFlags()
	f.Toggle(&isDryRun, "dry-run", "Print the plan for the newest commit, and add nothing")
	f.Find("branch").Def("the repository's default branch")
	f.Find("interval").Def("1m")
	f.Find("compose-file").Def("compose.yaml")
	return &command.Command{
		Name: "add", Operands: "[OPTIONS] STACK URL", Short: "Deploy a stack or release from a repository, and keep it there", Long: addHelp, Flags: f.Flags, Min: 2, Max: 2,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			f.given.Stack = args[0]
			f.given.URL = args[1]
			f.wait.Detach = f.wait.Detach && !isDryRun
			ageKey, err := f.readFiles(s)
			if err != nil {
				return err
			}
			return runAdd(ctx, s, api, f.wait, gitspec.Create{Spec: f.given, AgeKey: ageKey, DryRun: isDryRun})
		}),
	}
}

func runAdd(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, request gitspec.Create) error {
	name := request.Stack
	if err := api.CreateGitSource(ctx, request); err != nil {
		return err
	}
	last, err := await(ctx, s, api, w, name, 0)
	fmt.Fprint(s.Out, last.Plan)
	stopped, hasStoppedWaiting := errors.AsType[*command.ExitError](err) // the commit may be accepted at any moment
	if hasStoppedWaiting && request.DryRun {
		stopped.Err = errors.New("the dry run was cancelled")
	}
	if isAdded := err == nil || hasStoppedWaiting || last.Deploy.Outcome != ""; isAdded && !request.DryRun {
		return err
	}
	if errRemoval := api.RemoveGitSource(context.WithoutCancel(ctx), name); errRemoval != nil {
		return fmt.Errorf("%w\nremove the source with 'shoal git rm %s'", cmp.Or(err, errRemoval), name)
	}
	if err != nil {
		return fmt.Errorf("%w\nthe source was not added", err)
	}
	return nil
}
