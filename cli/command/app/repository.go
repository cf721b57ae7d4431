package app

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"shoal/cli/command"
	"shoal/cli/load/chart/source"
)

func repositoryCommands(s *command.Shell) []*command.Command {
	return []*command.Command{
		bundleCommand(s), dependencyCommand(s), packageCommand(s), pullCommand(s), pushCommand(s),
		repoCommand(s), searchCommand(s), showCommand(s), verifyCommand(s),
	}
}

func pushCommand(s *command.Shell) *command.Command {
	f, o := &command.Flags{}, source.Options{Out: s.Err}
	addConnectionFlags(f, &o)
	return &command.Command{
		Name: "push", Operands: "[OPTIONS] ARCHIVE oci://HOST/PATH", Short: "Upload a chart archive to a registry",
		Examples: []string{"shoal app push shop-1.0.0.tgz oci://registry.example/charts"},
		Long:     "Chart.yaml provides the last part of the path and the tag. ARCHIVE.prov is uploaded too if it exists.",
		Flags:    f, Min: 2, Max: 2,
		Run: func(ctx context.Context, args []string) error {
			pushed, err := source.Push(ctx, args[0], args[1], o)
			if err == nil {
				fmt.Fprintf(s.Out, "Pushed: %s\nDigest: %s\n", pushed.Ref, pushed.Digest)
			}
			return err
		},
	}
}

func pullCommand(s *command.Shell) *command.Command {
	f, o, to := &command.Flags{}, source.Options{Out: s.Err}, source.PullOptions{}
	f.Text(&to.Destination, "destination,d", "Directory to write to (default: the current one)")
	f.Toggle(&o.WithProvenance, "prov", "Download the provenance file without verifying it")
	f.Toggle(&to.Untar, "untar", "Extract the chart instead of saving its archive")
	f.Text(&to.UntarDir, "untardir", "Directory to extract into, relative to --destination")
	addSourceFlags(f, &o)
	return &command.Command{
		Name: "pull", Aliases: []string{"fetch"}, Operands: "[OPTIONS] CHART [CHART...]", Short: "Download charts from a repository or registry",
		Examples: []string{"shoal app pull oci://registry.example/charts/shop --version 1.0.0 --untar"},
		Flags:    f, Min: 1, Max: -1,
		Run: func(ctx context.Context, refs []string) error {
			for _, ref := range refs {
				path, err := source.Pull(ctx, ref, o, to)
				if err != nil {
					return err
				}
				fmt.Fprintln(s.Out, path)
			}
			return nil
		},
	}
}

func verifyCommand(s *command.Shell) *command.Command {
	f, o := &command.Flags{}, source.Options{Out: s.Out}
	addKeyringFlag(f, &o)
	return &command.Command{
		Name: "verify", Operands: "[OPTIONS] FILE", Short: "Check the signature of a chart archive or bundle",
		Examples: []string{"shoal app verify --keyring keys.gpg shop-1.0.0.tgz"},
		Flags:    f, Min: 1, Max: 1,
		Run: func(_ context.Context, args []string) error { return source.Verify(args[0], o) },
	}
}

func showCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "show", Aliases: []string{"inspect"}, Short: "Display information about a chart",
		Commands: []*command.Command{
			showPartCommand(s, "all", "Display a chart's definition, default values and README", func(d source.Description) []string {
				return []string{d.Chart, d.Values, d.Readme}
			}),
			showPartCommand(s, "chart", "Display a chart's definition", func(d source.Description) []string { return []string{d.Chart} }),
			showPartCommand(s, "readme", "Display a chart's README", func(d source.Description) []string { return []string{d.Readme} }),
			showPartCommand(s, "values", "Display a chart's default values", func(d source.Description) []string { return []string{d.Values} }),
		},
	}
}

func showPartCommand(s *command.Shell, name, short string, parts func(source.Description) []string) *command.Command {
	f, o := &command.Flags{}, source.Options{Out: s.Err}
	addSourceFlags(f, &o)
	return &command.Command{
		Name: name, Operands: "[OPTIONS] CHART", Short: short, Flags: f, Min: 1, Max: 1,
		Run: func(ctx context.Context, args []string) error {
			located, err := source.Locate(ctx, args[0], o)
			if err != nil {
				return err
			}
			defer located.Close()
			description, err := source.Describe(located.Path)
			if err != nil {
				return err
			}
			for i, text := range slices.DeleteFunc(parts(description), func(text string) bool { return text == "" }) {
				if i > 0 {
					fmt.Fprintln(s.Out, "---")
				}
				fmt.Fprintln(s.Out, strings.TrimSuffix(text, "\n"))
			}
			return nil
		},
	}
}
