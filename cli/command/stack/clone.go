package stack

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/docker/cli/opts"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
	"shoal/cli/workflow/stackenv"
	"shoal/core/specdiff"
)

// CloneCommand returns `shoal clone`.
func CloneCommand(s *command.Shell) *command.Command { return shortcut(stackClone(s)) }

type cloneFlags struct {
	request stackspec.CloneRequest
	hosts   []string
	wait    progress.WaitFlags
	ageKey  *AgeKey
}

// cloneResult is the document of a clone.
type cloneResult struct {
	stackspec.Plan
	Clone *stackspec.Clone      `json:",omitempty"`
	Login *stackspec.CloneLogin `json:",omitempty"`
}

func stackClone(s *command.Shell) *command.Command {
	f := &command.Flags{}
	c := &cloneFlags{ageKey: AddAgeKeyFlag(f)}
	f.Add(opts.NewListOptsRef(&c.hosts, nil), "list", "host", "Serve the source's main host at HOST, or another with SOURCE-HOST=HOST, behind a new login")
	f.Text(&c.request.Backup, "backup", "Take the data from the time of this backup, an ID from 'shoal volume backups VOLUME'")
	f.Toggle(&c.request.SkipsJobs, "skip-jobs", "Do not run the jobs with the profile 'clone'; the clone then gets no route")
	f.Toggle(&c.request.Plan, "dry-run", dryRunUsage)
	c.wait.Add(f)
	return &command.Command{
		Name: "clone", Operands: "[OPTIONS] SOURCE NEW", Short: "Run a confined copy of a stack with its data",
		Long: "The copy has the images, variables and secrets of SOURCE, and its volumes as of one instant. It reaches only its own services.\n" +
			"Jobs with the profile 'clone' run first. Repeating the command refreshes the data, and keeps the variables that were set on NEW.",
		Flags: f, Min: 2, Max: 2, Completes: "stack", Reports: true,
		Run: onStack(s, func(ctx context.Context, api *client.Client, args []string) error {
			c.request.Source = args[0]
			if err := checkStack(args[1]); err != nil {
				return err
			}
			return runClone(ctx, s, api, c, args[1])
		}),
	}
}

func runClone(ctx context.Context, s *command.Shell, api *client.Client, c *cloneFlags, name string) error {
	var loader stackenv.LocalLoader
	var err error
	if loader.Decrypt, err = c.ageKey.Decrypter(s); err != nil {
		return err
	}
	kept, err := stackenv.KeepOnClone(ctx, api, loader, name, &c.request)
	if err != nil {
		return err
	}
	login, err := c.request.AddHosts(c.hosts)
	if err != nil {
		return err
	}
	if !c.request.Plan {
		s.AnnounceCluster()
	}
	plan, err := resend(ctx, func(ctx context.Context) (stackspec.Plan, error) { return api.CloneStack(ctx, name, c.request) })
	if err != nil {
		return err
	}
	s.Warn(plan.Warnings)
	if c.request.Plan {
		return showPlan(ctx, s, plan, specdiff.Masker{}, "")
	}
	r := &cloneResult{Plan: format.PlainPlan(specdiff.Masker{}.Plan(plan)), Login: login}
	s.Report(r)
	fmt.Fprintf(s.Out, "Cloning %s as %s\n", c.request.Source, name)
	format.WriteLeftOut(s.Out, plan)
	if len(kept) > 0 {
		fmt.Fprintln(s.Out, "Keeping its values for", strings.Join(kept, ", "))
	}
	if login != nil {
		fmt.Fprintf(s.Out, "Login, shown only now: user %s, password %s\n", login.User, login.Password)
	}
	if c.wait.Detach {
		return nil
	}
	if r.Clone, err = awaitClone(ctx, s, api, c.wait, name); err != nil {
		return err
	}
	printClone(ctx, s, api, name, r.Clone)
	return nil
}

func awaitClone(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, name string) (clone *stackspec.Clone, _ error) {
	display := progress.Display(s, w.Quiet)
	logs := stackProgress{passwords: map[string]string{}}
	look := func(ctx context.Context) (o progress.Outcome, _ error) {
		got, err := lookAtStack(ctx, api, name)
		if clone = got.stack.Clone; err != nil {
			return o, err
		}
		if logs.printLogs(s.Err, got) {
			format.KeepOutput(display)
		}
		switch {
		case clone == nil:
			return progress.Outcome{Err: fmt.Errorf("stack %s was replaced by another client", name)}, nil
		case clone.Phase == stackspec.CloneFailed:
			o.Err = fmt.Errorf("the clone has failed: %s\nClone again after a correction, or run 'shoal stack rm --volumes %s'", clone.Message, name)
		case clone.Phase == stackspec.CloneCopying:
			operation, _ := api.InspectVolumeOperation(ctx, clone.Operation) // without it, there is no bar
			o.Frame = progress.OperationFrame(display, operation)
		case clone.Phase != stackspec.CloneClearing:
			o.Frame = briefFrame(got)
		}
		o.Frame.Header = fmt.Sprintf("stack %s: %s", name, clone.Phase)
		o.Done = clone.Phase.IsFinal()
		return o, nil
	}
	left := progress.Abandoned(ctx, fmt.Errorf("the clone continues in background; see 'shoal status %s', or run 'shoal stack rm --volumes %[1]s'", name))
	return clone, progress.Watch(ctx, w.Timeout, display, look, left)
}

func printClone(ctx context.Context, s *command.Shell, api *client.Client, name string, c *stackspec.Clone) {
	fmt.Fprintf(s.Out, "Cloned %s as of %s (%s)\n", c.Source, c.DataAt.Local().Format(time.DateTime), stackspec.DescribeData(c.Volumes, c.Bytes))
	if len(c.Hosts) == 0 {
		fmt.Fprintf(s.Out, "It has no route: connect with 'shoal port-forward %s_SERVICE PORT'\n", name)
		return
	}
	routed, warnings := progress.CheckServed(ctx, api, name)
	s.Warn(warnings)
	printRoutes(ctx, s, api, routed)
}

func stackOpen(s *command.Shell) *command.Command {
	var w progress.WaitFlags
	var isConfirmed, isDryRun bool
	f := &command.Flags{}
	f.Toggle(&isConfirmed, "yes,y", "Do not ask for confirmation")
	f.Toggle(&isDryRun, "dry-run", "Only list the variables and secrets")
	w.Add(f)
	run := func(ctx context.Context, api *client.Client, args []string) error {
		name := args[0]
		opened, err := api.OpenClone(ctx, name, true)
		if err != nil {
			return err
		}
		printShared(s, name, opened)
		switch {
		case isDryRun:
			return nil
		case !isConfirmed && !s.Confirm("Let stack "+name+" use them on the outside?"):
			return errors.New("the outbound network stays closed: replace the values, or pass --yes")
		}
		began := time.Now()
		if opened, err = api.OpenClone(ctx, name, false); err != nil {
			return err
		}
		return finish(ctx, s, api, w, name, &result{Plan: opened.Plan}, began)
	}
	return &command.Command{
		Name: "open", Operands: "[OPTIONS] CLONE", Short: "Open the outbound network of a clone",
		Long:  "First lists the variables and secrets that still have the values of its source. A refresh closes the network again.",
		Flags: f, Min: 1, Max: 1, Completes: "stack", Run: onStack(s, run),
	}
}

func printShared(s *command.Shell, name string, r stackspec.OpenResult) {
	if len(r.Variables) > 0 {
		fmt.Fprintf(s.Out, "Variables with the values of the source: %s\n  Replace one with 'shoal env set %s NAME'\n", strings.Join(r.Variables, ", "), name)
	}
	if len(r.Secrets) > 0 {
		fmt.Fprintf(s.Out, "Secrets with the values of the source: %s\n  Replace one with 'shoal secret set NAME FILE'\n", strings.Join(r.Secrets, ", "))
	}
	fmt.Fprintln(s.Out, "Keys and addresses in the copied data and in the compose files are those of the source too.")
}
