package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/internal/apierr"
)

func repositoryCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "repository", Short: "Manage backup repositories",
		Commands: []*command.Command{
			createRepository(s), listRepositories(s),
			{
				Name: "rm", Aliases: []string{"remove"}, Operands: "REPOSITORY [REPOSITORY...]", Min: 1, Max: -1,
				Short: "Remove repositories from the cluster, and keep their backups",
				Run:   s.ForEach((*client.Client).RemoveRepository),
			},
			{
				Name: "take-over", Operands: "REPOSITORY", Min: 1, Max: 1,
				Short: "Continue backups to a repository that a restored copy of the cluster uses",
				Long: "After a rebuild, the old cluster no longer writes to its repository. Run this there to keep the old cluster.\n" +
					"The copy stops its backups instead, and restores no longer choose them.",
				Run: s.ForEach((*client.Client).TakeOverRepository),
			},
			updateRepository(s), verifyRepository(s),
		},
	}
}

// storedFlags adds the flags of create and update, and returns a function that applies those that were given.
func storedFlags(f *command.Flags) func(*volumespec.StoredRepository) error {
	given := repositoryFlags(f)
	f.Find("repo").Usage = "s3:ENDPOINT/BUCKET[/PREFIX], or an absolute directory that all nodes have mounted"
	f.Toggle(&given.Init, "init", "Initialize a missing repository even if it has had backups")
	var allowLocal bool
	f.Toggle(&allowLocal, "allow-local", "Accept a directory on a node's own disk, whose backups are lost with that node")
	applySchedule := scheduleFlags(f, "state-", `Cron expression for backups of the cluster's state and built images, or "none"`)
	return func(r *volumespec.StoredRepository) error {
		set(f, "repo", &r.URL, given.URL)
		set(f, "password-secret", &r.PasswordSecret, given.PasswordSecret)
		set(f, "credentials-secret", &r.CredentialsSecret, given.CredentialsSecret)
		r.Init = given.Init
		r.AllowLocal = allowLocal
		if r.Cluster == nil {
			r.Cluster = volumespec.DefaultStateSchedule()
			r.Cluster.Schedule = noBackups
		}
		applySchedule(r.Cluster)
		if r.Cluster.Schedule == noBackups {
			r.Cluster = nil
			if f.Changed("state-tz", "state-keep", "state-keep-daily", "state-keep-weekly", "state-verify") {
				return errors.New("the --state options require a --state-schedule")
			}
		}
		return checkURL(&r.Repository)
	}
}

func createRepository(s *command.Shell) *command.Command {
	f := &command.Flags{}
	apply := storedFlags(f)
	return &command.Command{
		Name: "create", Operands: "[OPTIONS] NAME --repo URL --password-secret NAME", Short: "Store a backup repository",
		Long: "Use 'shoal backup setup' for the first repository. This command adds another, with secrets that you have created.\n" +
			"A node opens the repository, or initializes a missing one. By default, the cluster's state and built images are\n" +
			"backed up to it every hour, keeping the last 24, 7 daily and 4 weekly backups.",
		Flags: f, Min: 1, Max: 1,
		Run: s.Each(func(ctx context.Context, api *client.Client, name string) error {
			r := volumespec.StoredRepository{Name: name, Cluster: volumespec.DefaultStateSchedule()}
			if err := apply(&r); err != nil {
				return err
			}
			if err := api.CreateRepository(ctx, r); err != nil {
				return err
			}
			fmt.Fprintln(s.Err, "Run 'shoal backup setup' to write the recovery file, which a rebuild needs.")
			return nil
		}),
	}
}

func updateRepository(s *command.Shell) *command.Command {
	f := &command.Flags{}
	apply := storedFlags(f)
	return &command.Command{
		Name: "update", Operands: "[OPTIONS] REPOSITORY", Short: "Update a backup repository",
		Long:  "Options that are not given stay as they are. A new URL or secret is checked first.",
		Flags: f, Min: 1, Max: 1,
		Run: s.Each(func(ctx context.Context, api *client.Client, name string) error {
			if len(f.Given()) == 0 {
				return errors.New("nothing to update; see 'shoal volume repository update --help'")
			}
			all, err := api.ListRepositories(ctx)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(all, func(r volumespec.RepositoryStatus) bool { return r.Name == name })
			if i < 0 {
				return apierr.NotFound("repository", name)
			}
			if err := apply(&all[i].StoredRepository); err != nil {
				return err
			}
			return api.UpdateRepository(ctx, name, all[i].StoredRepository)
		}),
	}
}

func listRepositories(s *command.Shell) *command.Command {
	l, f := command.NewList("names", "name")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List backup repositories", Flags: f, Max: 0,
		Long: "The ages are those of the cluster's state; 'shoal volume ls' shows those of volumes.",
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			all, err := api.ListRepositories(ctx)
			if err != nil {
				return err
			}
			all = slices.DeleteFunc(all, func(r volumespec.RepositoryStatus) bool { return !hasPrefix(l.Filter.Value(), "name", r.Name) })
			s.Report(all)
			return format.Write(s.Out, format.Repositories(), l.Format, l.Quiet, format.RepositoryRows(all, time.Now()))
		}),
	}
}

func verifyRepository(s *command.Shell) *command.Command {
	f := &command.Flags{}
	return &command.Command{
		Name: "verify", Operands: "[OPTIONS] REPOSITORY", Short: "Verify the last backup of the cluster's state and built images",
		Long:  "Downloads and decodes the state, and reads its images. For volumes, use 'shoal volume verify'." + exitCodes,
		Flags: f, Min: 1, Max: 1, Reports: true,
		Run: operation(s, f, func(ctx context.Context, api *client.Client, args []string) (volumespec.Operation, error) {
			return api.VerifyClusterBackup(ctx, args[0])
		}),
	}
}
