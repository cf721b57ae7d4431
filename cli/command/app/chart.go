package app

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"shoal/cli/command"
	"shoal/cli/load/chart"
)

// defaultRelease is the release name of commands that install nothing.
const defaultRelease = "release-name"

func chartCommands(s *command.Shell) []*command.Command {
	return append(refuseNamespace([]*command.Command{chartTemplateCommand(s), chartLintCommand(s)}), chartCreateCommand(s))
}

func chartLintCommand(s *command.Shell) *command.Command {
	var strict, quiet, withSubcharts bool
	o, f := chart.RenderOptions{Release: defaultRelease}, &command.Flags{}
	ageKey := addRenderFlags(f, &o)
	f.Toggle(&strict, "strict", "Fail on warnings too")
	f.Toggle(&quiet, "quiet,q", "Print only the charts that have warnings or errors")
	f.Toggle(&withSubcharts, "with-subcharts", "Also check each chart in charts/ separately")
	return &command.Command{
		Name: "lint", Operands: "[OPTIONS] [PATH...]", Short: "Check charts for problems",
		Long:  "Checks Chart.yaml, the values, the schema, the templates and the compose files or manifests that they render.\nPATH is a directory or an archive, and defaults to the current directory.",
		Flags: f, Max: -1, Reports: true,
		Run: func(ctx context.Context, paths []string) (err error) {
			if o.Decrypt, err = ageKey.Decrypter(s); err != nil {
				return err
			}
			if len(paths) == 0 {
				paths = []string{"."}
			}
			if withSubcharts {
				paths = append(paths, subchartPaths(paths)...)
			}
			o.Stdin = s.In
			failed := 0
			results := make([]lintResult, len(paths))
			s.Report(results)
			for i, path := range paths {
				results[i] = lintChart(ctx, path, o, strict)
				results[i].print(s.Out, quiet)
				if !results[i].Passed {
					failed++
				}
			}
			if failed > 0 {
				return fmt.Errorf("%d of %d charts failed", failed, len(paths))
			}
			return nil
		},
	}
}

// subchartPaths returns the charts and archives at any depth in the charts/ of each directory.
func subchartPaths(dirs []string) (found []string) {
	for _, dir := range dirs {
		// Loading the parent reports what cannot be read.
		_ = filepath.WalkDir(filepath.Join(dir, "charts"), func(path string, _ fs.DirEntry, _ error) error {
			if filepath.Base(path) == "Chart.yaml" {
				found = append(found, filepath.Dir(path))
			} else if filepath.Ext(path) == ".tgz" {
				found = append(found, path)
			}
			return nil
		})
	}
	return found
}

// lintResult has the findings for one chart.
type lintResult struct {
	Path     string
	Passed   bool
	Warnings []string `json:",omitempty"`
	Error    string   `json:",omitempty"`
}

func lintChart(ctx context.Context, path string, o chart.RenderOptions, strict bool) lintResult {
	r := lintResult{Path: path}
	c, err := chart.Load(path)
	if err == nil {
		r.Warnings, err = chart.Lint(ctx, c, o)
	}
	if err != nil {
		r.Error = err.Error()
	}
	r.Passed = err == nil && (!strict || len(r.Warnings) == 0)
	return r
}

func (r lintResult) print(out io.Writer, quiet bool) {
	if quiet && r.Passed && len(r.Warnings) == 0 {
		return
	}
	for _, warning := range r.Warnings {
		fmt.Fprintln(out, "warning:", warning)
	}
	if r.Error != "" {
		fmt.Fprintln(out, "error:", r.Error)
	}
	verdict := "failed"
	if r.Passed {
		verdict = "ok"
	}
	fmt.Fprintf(out, "%s: %s\n", r.Path, verdict)
}

func chartCreateCommand(s *command.Shell) *command.Command {
	var composeFile string
	f := &command.Flags{}
	f.Text(&composeFile, "from-compose", "Convert this compose file instead of writing a starter chart")
	return &command.Command{
		Name: "create", Operands: "[OPTIONS] PATH", Short: "Create a chart in a new directory",
		Long: "With --from-compose, images, replica counts and variables become values, and the files of configs are copied.\n" +
			"Secrets and env files are not copied: they become required values.",
		Flags: f, Min: 1, Max: 1,
		Run: func(ctx context.Context, args []string) error {
			if f.Changed("from-compose") && composeFile == "" {
				return command.BadFlag("from-compose", "", "must be the path of a compose file")
			}
			notices, err := chart.Create(ctx, args[0], composeFile)
			if err != nil {
				return err
			}
			s.Warn(notices)
			fmt.Fprintln(s.Out, "Created", args[0])
			return nil
		},
	}
}
