// Package git implements `shoal git`.
package git

import (
	"cmp"
	"context"
	"fmt"

	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
	"shoal/cli/workflow/gitsync"
	"shoal/internal/apierr"
)

// Command returns `shoal git`. The task of a source deploys with run.
func Command(s *command.Shell, run gitsync.RunCommand) *command.Command {
	each := func(name, short string, do func(*client.Client, context.Context, string) error) *command.Command {
		return &command.Command{Name: name, Operands: "STACK [STACK...]", Short: short, Min: 1, Max: -1, Completes: "stack", Run: s.ForEach(do)}
	}
	remove := each("rm", "Remove sources, and leave their stacks running", func(api *client.Client, ctx context.Context, name string) error {
		source, _ := api.InspectGitSource(ctx, name) // the removal reports an error
		err := api.RemoveGitSource(ctx, name)
		if err == nil && source.HasAgeKey {
			fmt.Fprintf(s.Err, "The cluster's copy of the age key of %s was removed too.\n", name)
		}
		return err
	})
	remove.Aliases = []string{"remove"}
	return &command.Command{
		Name: "git", Short: "Keep stacks and releases at a branch or a tag of a Git repository",
		Commands: []*command.Command{
			add(s), update(s), list(s), inspect(s), sync(s), remove, watch(s), poll(s, run),
			each("pause", "Stop deploying new commits", (*client.Client).PauseGitSource),
			each("resume", "Deploy new commits again", (*client.Client).ResumeGitSource),
		},
	}
}

func sync(s *command.Shell) *command.Command {
	var w progress.WaitFlags
	f := &command.Flags{}
	w.Add(f)
	var pull bool
	f.Toggle(&pull, "pull", "Also take the newest images for databases and for the bases of builds")
	return &command.Command{
		Name: "sync", Operands: "[OPTIONS] STACK", Short: "Deploy the newest commit now, and wait for it",
		Long: "Also deploys a commit that has failed before, and undoes changes and rollbacks that were made by hand.", Flags: f, Min: 1, Max: 1, Completes: "stack",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			request := api.SyncGitSource
			if pull {
				request = api.RebuildGitSource
			}
			if err := request(ctx, args[0]); err != nil {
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
				return err
			}
			s.Report(sources)
			for _, source := range sources {
				for _, warning := range format.GitSourceWarnings(source) {
					s.Warn([]string{"stack " + source.Stack + ": " + warning})
				}
			}
			return format.Write(s.Out, format.GitSources(), l.Format, l.Quiet, format.GitSourceRows(sources))
		}),
	}
}

func inspect(s *command.Shell) *command.Command {
	var i command.InspectFlags
	f := &command.Flags{}
	i.Add(f)
	return &command.Command{
		Name: "inspect", Reports: true, Operands: "[OPTIONS] STACK [STACK...]", Short: "Show the settings and the status of sources", Flags: f, Min: 1, Max: -1, Completes: "stack",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			get := func(name string) (any, []byte, error) {
				sources, err := api.ListGitSources(ctx, name) // only lists have the changes by hand
				if len(sources) == 0 {
					return nil, nil, cmp.Or(err, apierr.NotFound("Git source of stack", name))
				}
				return sources[0], nil, nil
			}
			return s.Inspect(&i, args, get, func(typed any) {
				source, _ := typed.(gitspec.Source)
				format.WriteGitSource(s.Out, source)
			})
		}),
	}
}
