package app

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/load/chart/source"
)

func repoCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "repo", Short: "Manage HTTP chart repositories",
		Commands: []*command.Command{repoAddCommand(s), repoIndexCommand(s), repoListCommand(s), repoRemoveCommand(s), repoUpdateCommand(s)},
	}
}

func repoAddCommand(s *command.Shell) *command.Command {
	var replace, passwordStdin bool
	f, o := &command.Flags{}, source.Options{Out: s.Err}
	f.Toggle(&replace, "force-update", "Replace a repository with the same name")
	f.Toggle(&passwordStdin, "password-stdin", "Read the password from standard input")
	addPassCredentialsFlag(f, &o)
	addLoginFlags(f, &o)
	addRepositoryFlags(f, &o)
	return &command.Command{
		Name: "add", Operands: "[OPTIONS] NAME URL", Short: "Add a chart repository",
		Examples: []string{"shoal app repo add acme https://charts.example"},
		Long:     "A password goes to Docker's credential helper or, if none is configured, to a file that only you can read.",
		Flags:    f, Min: 2, Max: 2,
		Run: func(ctx context.Context, args []string) (err error) {
			if o.Username != "" && o.Password == "" && (passwordStdin || s.Terminal().Is) {
				if o.Password, err = s.ReadSecret(ctx, "Password: "); err != nil {
					return err
				}
			}
			if (o.Username == "") != (o.Password == "") || passwordStdin && o.Username == "" {
				return errors.New("credentials need both --username and a password, from --password-stdin or --password")
			}
			if err := source.AddRepository(ctx, args[0], args[1], replace, o); err != nil {
				return err
			}
			fmt.Fprintln(s.Out, args[0])
			return nil
		},
	}
}

func repoListCommand(s *command.Shell) *command.Command {
	var (
		f      = &command.Flags{}
		o      source.Options
		output releaseOutput
		quiet  bool
	)
	output.add(f)
	f.Toggle(&quiet, "quiet,q", "Only display names")
	addRepositoryFlags(f, &o)
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List chart repositories", Flags: f,
		Run: func(context.Context, []string) error {
			rows, err := source.Repositories(o)
			if err != nil {
				return err
			}
			return printListing(s, output, columns("Name", "URL"), quiet, rows)
		},
	}
}

func printListing[T any](s *command.Shell, o releaseOutput, table format.Table, quiet bool, rows []T) error {
	if o.template != "" || !o.structured() {
		return format.Write(s.Out, table, o.template, quiet, rows)
	}
	return printObject(s, o, rows, nil)
}

func repoRemoveCommand(s *command.Shell) *command.Command {
	f, o := &command.Flags{}, source.Options{Out: s.Err}
	addRepositoryFlags(f, &o)
	return &command.Command{
		Name: "rm", Aliases: []string{"remove"}, Operands: "[OPTIONS] NAME [NAME...]", Short: "Remove chart repositories",
		Examples: []string{"shoal app repo rm acme"},
		Flags:    f, Min: 1, Max: -1,
		Run: func(ctx context.Context, names []string) error {
			err := source.RemoveRepositories(ctx, names, o)
			if err == nil {
				fmt.Fprintln(s.Out, strings.Join(names, "\n"))
			}
			return err
		},
	}
}

func repoUpdateCommand(s *command.Shell) *command.Command {
	f, o := &command.Flags{}, source.Options{Out: s.Out}
	addRepositoryFlags(f, &o)
	return &command.Command{
		Name: "update", Aliases: []string{"up"}, Operands: "[OPTIONS] [NAME...]", Short: "Download the indexes of chart repositories",
		Examples: []string{"shoal app repo update"},
		Flags:    f, Max: -1,
		Run: func(ctx context.Context, names []string) error { return source.UpdateRepositories(ctx, names, o) },
	}
}

func repoIndexCommand(s *command.Shell) *command.Command {
	var (
		f              = &command.Flags{}
		baseURL, merge string
		asJSON         bool
	)
	f.Text(&baseURL, "url", "URL at which the directory is served (default: relative links)")
	f.Text(&merge, "merge", "Also keep the entries of this index file")
	f.Toggle(&asJSON, "json", "Write the index as JSON")
	return &command.Command{
		Name: "index", Operands: "[OPTIONS] DIRECTORY", Short: "Write index.yaml for a directory of chart archives",
		Flags: f, Min: 1, Max: 1,
		Run: func(_ context.Context, args []string) error {
			err := source.WriteIndex(args[0], baseURL, merge, asJSON)
			if err == nil {
				fmt.Fprintln(s.Out, filepath.Join(args[0], "index.yaml"))
			}
			return err
		},
	}
}

func searchCommand(s *command.Shell) *command.Command {
	var (
		f       = &command.Flags{}
		o       = source.Options{Out: s.Err}
		query   source.Query
		output  releaseOutput
		mustHit bool
	)
	output.add(f)
	addVersionFlags(f, &o)
	f.Toggle(&query.AllVersions, "versions,l", "List every version instead of the newest")
	f.Toggle(&query.Regexp, "regexp,r", "Treat the keyword as a regular expression")
	f.Toggle(&mustHit, "fail-on-no-result", "Exit with an error if no chart matches")
	addRepositoryFlags(f, &o)
	return &command.Command{
		Name: "search", Operands: "[OPTIONS] [repo] [KEYWORD]", Short: "Search the added repositories for charts",
		Examples: []string{"shoal app search postgres --versions"},
		Long:     "The search uses cached indexes; refresh them with 'shoal app repo update'. The word \"repo\" is accepted as in Helm.",
		Flags:    f, Max: -1,
		Run: func(ctx context.Context, words []string) error {
			if len(words) > 1 && words[0] == "hub" {
				return errors.New("searching Artifact Hub is not supported; add a repository with 'shoal app repo add' and search that")
			}
			if len(words) > 0 && words[0] == "repo" {
				words = words[1:]
			}
			query.Keyword = strings.Join(words, " ")
			matches, err := source.Search(ctx, query, o)
			if err != nil {
				return err
			}
			if mustHit && len(matches) == 0 {
				return fmt.Errorf("no chart matches %q", query.Keyword)
			}
			table := columns("Name", "Version", "AppVersion", "Description")
			table.Headers["Version"], table.Headers["AppVersion"] = "CHART VERSION", "APP VERSION"
			return printListing(s, output, table, false, matches)
		},
	}
}
