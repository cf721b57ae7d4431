package app

import (
	"context"
	"fmt"
	"io"

	"shoal/cli/chart"
	"shoal/cli/chart/source"
	"shoal/cli/command"
	"shoal/cli/command/stack"
)

// defaultRelease is the release name of commands that install nothing.
const defaultRelease = "release-name"

func chartCommands(s *command.Shell) []*command.Command {
	return append(refuseNamespace([]*command.Command{chartTemplateCommand(s), chartLintCommand(s)}), chartCreateCommand(s))
}

func chartTemplateCommand(s *command.Shell) *command.Command {
	var (
		from     source.Options
		showOnly []string
		o        chart.RenderOptions
		f        = &command.Flags{}
	)
	addValueFlags(f, &o.Values)
	stack.AddIgnoreKindFlag(f, &o.IgnoreKinds)
	f.Add((*repeated)(&showOnly), "list", "show-only,s", "Print only these templates, such as templates/web.yaml")
	f.Toggle(&o.Upgrade, "is-upgrade", "Set .Release.IsUpgrade instead of .Release.IsInstall")
	f.Toggle(&o.SkipSchemaValidation, "skip-schema-validation", "Do not validate the values against values.schema.json")
	addSourceFlags(f, &from)
	addDependencyUpdateFlag(f, &from)
	addCreateNamespaceFlag(f)
	addHelmFlag(f, "wait-for-jobs", "nothing is deployed")
	return &command.Command{
		Name: "template", Operands: "[OPTIONS] [NAME] CHART", Short: "Render a chart and print the result",
		Long:  "Does not connect to a daemon, so lookup finds nothing. The output includes hooks and the content of secrets.",
		Flags: f, Min: 1, Max: 2,
		Run: func(ctx context.Context, args []string) error {
			o.Release, o.Stdin, from.Out = defaultRelease, s.In, s.Err
			if len(args) == 2 {
				o.Release = args[0]
			}
			rendered, err := renderTemplates(ctx, args[len(args)-1], from, o)
			if err != nil {
				return err
			}
			s.Warn(rendered.Warnings)
			manifest := rendered.Content.Manifest
			if len(showOnly) > 0 {
				if manifest, err = rendered.Show(showOnly); err != nil {
					return err
				}
			}
			_, err = io.WriteString(s.Out, manifest)
			return err
		},
	}
}

func renderTemplates(ctx context.Context, ref string, from source.Options, o chart.RenderOptions) (*chart.Rendered, error) {
	located, err := source.Locate(ctx, ref, from)
	if err != nil {
		return nil, err
	}
	defer located.Close()
	c, err := chart.Load(located.Path)
	if err != nil {
		return nil, err
	}
	return chart.Render(ctx, c, o)
}

func chartLintCommand(s *command.Shell) *command.Command {
	var (
		strict bool
		o      = chart.RenderOptions{Release: defaultRelease}
		f      = &command.Flags{}
	)
	addValueFlags(f, &o.Values)
	stack.AddIgnoreKindFlag(f, &o.IgnoreKinds)
	f.Toggle(&strict, "strict", "Fail on warnings too")
	f.Toggle(&o.SkipSchemaValidation, "skip-schema-validation", "Do not validate the values against values.schema.json")
	return &command.Command{
		Name: "lint", Operands: "[OPTIONS] [PATH...]", Short: "Check charts for problems",
		Long:  "Checks Chart.yaml, the values, the schema, the templates and the compose files or manifests that they render.\nPATH is a directory or an archive, and defaults to the current directory.",
		Flags: f, Max: -1, Reports: true,
		Run: func(ctx context.Context, paths []string) error {
			if len(paths) == 0 {
				paths = []string{"."}
			}
			o.Stdin = s.In
			failed := 0
			results := make([]lintResult, len(paths))
			s.Report(results)
			for i, path := range paths {
				results[i] = lintChart(ctx, path, o, strict)
				results[i].print(s.Out)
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

func (r lintResult) print(out io.Writer) {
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
