// Package git implements `shoal git`.
package git

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/cli/command"
	"shoal/cli/command/stack"
	"shoal/cli/format"
	"shoal/cli/internal/gitsync"
	"shoal/cli/progress"
)

// Command returns `shoal git`. The task of a source deploys with run.
func Command(s *command.Shell, run gitsync.RunCommand) *command.Command {
	each := func(name, short string, do func(*client.Client, context.Context, string) error) *command.Command {
		return &command.Command{Name: name, Operands: "STACK [STACK...]", Short: short, Min: 1, Max: -1, Completes: "stack", Run: s.ForEach(do)}
	}
	remove := each("rm", "Remove sources, and leave their stacks running", (*client.Client).RemoveGitSource)
	remove.Aliases = []string{"remove"}
	return &command.Command{
		Name: "git", Short: "Keep stacks and releases at a branch of a Git repository",
		Commands: []*command.Command{
			add(s), list(s), sync(s), remove, watch(s), poll(s, run),
			each("pause", "Stop deploying new commits", (*client.Client).PauseGitSource),
			each("resume", "Deploy new commits again", (*client.Client).ResumeGitSource),
		},
	}
}

const addHelp = `Deploys the newest commit and waits for it. If it cannot be read or is refused, nothing is added.
Later commits are deployed when they change the stack's files, with a deployer's token for this stack. One that fails is rolled back.

URL is https://HOST/PATH, ssh://USER@HOST/PATH or USER@HOST:PATH. The paths of -c, --env-file, --chart and --values are
relative to the root of the repository. --known-hosts, --ca-file and --age-key name files on this machine.`

type addOptions struct {
	request                gitspec.Create
	wait                   progress.WaitFlags
	knownHostsFile, caFile string
	ageKey                 *stack.AgeKey
	files, envFiles        *[]string
	profiles, values       *[]string
	grants                 *[]string
}

func add(s *command.Shell) *command.Command {
	o := &addOptions{}
	spec := &o.request.Spec
	f := &command.Flags{}
	f.Text(&spec.Branch, "branch", "Branch to follow").Def("the repository's default branch")
	f.Add(&command.Span{P: &spec.Interval, Least: gitspec.MinInterval}, "duration", "interval", "Time between two polls").Def("1m")
	o.files = command.AddList(f, "compose-file,c", "Compose file or Kubernetes manifests")
	f.Find("compose-file").Def("compose.yaml")
	o.envFiles = command.AddList(f, "env-file", "File of variables for interpolation")
	o.profiles = command.AddList(f, "profile", "Enable a profile")
	f.Toggle(&spec.Prune, "prune", "Remove services that are no longer in the files")
	f.Text(&spec.Chart, "chart", "Directory of a chart, to deploy it as a release")
	o.values = command.AddList(f, "values,f", "File of values for the chart")
	f.Text(&spec.Secret, "secret", "Secret with a private SSH key, or with TOKEN or USER:PASSWORD for HTTPS")
	f.Text(&o.knownHostsFile, "known-hosts", "File with the SSH host key of the server, as ssh-keyscan prints it")
	f.Text(&o.caFile, "ca-file", "PEM file with a further authority for HTTPS")
	f.Text(&spec.RegistrySecret, "registry-secret", "Secret with a Docker config.json, for private images")
	o.ageKey = stack.AddAgeKeyFlag(f)
	o.grants = command.AddList(f, "grant", "Allow the commits more, such as host:shop.example.com or network:NAME")
	o.wait.Add(f)
	return &command.Command{
		Name: "add", Operands: "[OPTIONS] STACK URL", Short: "Deploy a stack or release from a branch, and keep it there", Long: addHelp, Flags: f, Min: 2, Max: 2,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			spec.Stack = args[0]
			spec.URL = args[1]
			if err := o.complete(s); err != nil {
				return err
			}
			return o.run(ctx, s, api)
		}),
	}
}

// complete adds the lists and the files to the request.
func (o *addOptions) complete(s *command.Shell) error {
	r := &o.request
	r.Files = *o.files
	r.EnvFiles = *o.envFiles
	r.Profiles = *o.profiles
	r.Values = *o.values
	for _, grant := range *o.grants {
		r.Grants = append(r.Grants, access.Grant(grant))
	}
	var errHosts, errCA, errKey error
	if o.knownHostsFile != "" {
		r.KnownHosts, errHosts = s.ReadValue("known-hosts", o.knownHostsFile)
	}
	if o.caFile != "" {
		r.CACert, errCA = s.ReadValue("ca-file", o.caFile)
	}
	r.AgeKey, errKey = o.ageKey.Text(s)
	return errors.Join(errHosts, errCA, errKey)
}

func (o *addOptions) run(ctx context.Context, s *command.Shell, api *client.Client) error {
	name := o.request.Stack
	if err := api.CreateGitSource(ctx, o.request); err != nil {
		return command.NeedsUpgrade(err, "Git sources")
	}
	last, err := await(ctx, s, api, o.wait, name, 0)
	if err == nil || last.Deploy.Outcome != "" {
		return err
	}
	if errRemoval := api.RemoveGitSource(context.WithoutCancel(ctx), name); errRemoval != nil {
		return fmt.Errorf("%w\nremove the source with 'shoal git rm %s'", err, name)
	}
	return fmt.Errorf("%w\nthe source was not added", err)
}

func sync(s *command.Shell) *command.Command {
	var w progress.WaitFlags
	f := &command.Flags{}
	w.Add(f)
	return &command.Command{
		Name: "sync", Operands: "[OPTIONS] STACK", Short: "Deploy the newest commit now, and wait for it",
		Long: "Also deploys a commit that has failed before, and undoes changes and rollbacks that were made by hand.", Flags: f, Min: 1, Max: 1, Completes: "stack",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.SyncGitSource(ctx, args[0]); err != nil {
				return err
			}
			source, err := api.InspectGitSource(ctx, args[0])
			if err == nil {
				_, err = await(ctx, s, api, w, args[0], source.SyncsRequested)
			}
			return err
		}),
	}
}

func list(s *command.Shell) *command.Command {
	l, f := command.NewList("names")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List sources with their commits, errors and changes made by hand",
		Long: "--format also supports .URL, .Subject and .Service, whose logs have the output of deploys.", Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			sources, err := api.ListGitSources(ctx)
			if err != nil {
				return command.NeedsUpgrade(err, "Git sources")
			}
			s.Report(sources)
			for _, source := range sources {
				for _, warning := range source.Deploy.Warnings {
					s.Warn([]string{"stack " + source.Stack + ": " + warning})
				}
			}
			return format.Write(s.Out, format.GitSources(), l.Format, l.Quiet, format.GitSourceRows(sources))
		}),
	}
}

func watch(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "watch", Hidden: true, Operands: "STACK", Short: "Run the task of a source", Min: 1, Max: 1,
		Run: func(ctx context.Context, args []string) error {
			t, err := gitsync.FromEnvironment(args[0], s.Version, s.Out)
			if err != nil {
				return err
			}
			return gitsync.Watch(ctx, t, func(ctx context.Context, retries bool) *exec.Cmd {
				process := exec.CommandContext(ctx, os.Args[0], "git", "poll", fmt.Sprint("--retry=", retries), t.Stack)
				process.Stdout = s.Out
				process.Stderr = s.Err
				return process
			})
		},
	}
}

func poll(s *command.Shell, run gitsync.RunCommand) *command.Command {
	var retries bool
	f := &command.Flags{}
	f.Toggle(&retries, "retry", "Try a commit again that was refused")
	return &command.Command{
		Name: "poll", Hidden: true, Operands: "[OPTIONS] STACK", Short: "Poll the repository of a source once, in its task", Flags: f, Min: 1, Max: 1,
		Run: func(ctx context.Context, args []string) error {
			t, err := gitsync.FromEnvironment(args[0], s.Version, s.Out)
			if err != nil {
				return err
			}
			if err := gitsync.Poll(ctx, t, retries, run); err != nil {
				return &command.ExitError{Code: gitsync.CodeDeferred, Err: errors.New(err.Error())} // without the advice for a user's connection
			}
			return nil
		},
	}
}
