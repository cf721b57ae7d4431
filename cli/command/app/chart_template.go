package app

import (
	"cmp"
	"context"
	"io"
	"strings"

	"shoal/cli/command"
	"shoal/cli/command/stack"
	"shoal/cli/load/chart"
	"shoal/cli/load/chart/source"
)

type templateFlags struct {
	chart.TemplateOptions
	from         source.Options
	nameTemplate string
	debug        bool
	ageKey       *stack.AgeKey
}

// addRenderFlags adds the flags that template and lint share.
func addRenderFlags(f *command.Flags, o *chart.RenderOptions) *stack.AgeKey {
	addValueFlags(f, &o.Values)
	stack.AddIgnoreKindFlag(f, &o.IgnoreKinds)
	addSkipCRDsFlag(f, &o.SkipCRDs)
	f.Text(&o.KubeVersion, "kube-version", "Kubernetes version in .Capabilities.KubeVersion")
	f.Toggle(&o.SkipSchemaValidation, "skip-schema-validation", "Do not validate the values against values.schema.json")
	return stack.AddAgeKeyFlag(f)
}

func chartTemplateCommand(s *command.Shell) *command.Command {
	t, f := &templateFlags{}, &command.Flags{}
	t.ageKey = addRenderFlags(f, &t.RenderOptions)
	f.Add((*repeated)(&t.ShowOnly), "list", "show-only,s", "Print only these templates, such as templates/web.yaml")
	f.Func(func(value string) error {
		t.APIVersions = append(t.APIVersions, strings.Split(value, ",")...)
		return nil
	}, "list", "api-versions,a", "Add these entries to .Capabilities.APIVersions")
	f.Toggle(&t.Upgrade, "is-upgrade", "Set .Release.IsUpgrade instead of .Release.IsInstall")
	f.Toggle(&t.IncludeCRDs, "include-crds", "Also print the files in crds/")
	f.Toggle(&t.SkipTests, "skip-tests", "Omit Kubernetes objects that are test hooks")
	f.Toggle(&t.NoHooks, "no-hooks", "Omit Kubernetes objects that are hooks")
	f.Toggle(&t.debug, "debug", "Print the output even if it is invalid")
	f.Text(&t.nameTemplate, "name-template", "Template that renders the release name")
	addSourceFlags(f, &t.from)
	addDependencyUpdateFlag(f, &t.from)
	addCreateNamespaceFlag(f)
	addHelmFlag(f, "wait-for-jobs", "nothing is deployed")
	return &command.Command{
		Name: "template", Operands: "[OPTIONS] [NAME] CHART", Short: "Render a chart and print the result",
		Long: "Does not connect to a daemon, so lookup finds nothing. The output includes hooks and the content of secrets.\n" +
			"Kubernetes objects that an install would refuse are printed, with a warning.",
		Flags: f, Min: 1, Max: 2,
		Run: func(ctx context.Context, args []string) error {
			name, err := chart.ReleaseName(ctx, t.nameTemplate)
			switch {
			case err != nil:
				return command.BadFlag("name-template", t.nameTemplate, "%v", err)
			case len(args) == 2 && t.nameTemplate != "":
				return command.BadFlag("name-template", t.nameTemplate, "cannot be combined with NAME")
			case len(args) == 2:
				t.Release = args[0]
			default:
				t.Release = cmp.Or(name, defaultRelease)
			}
			return t.print(ctx, s, args[len(args)-1])
		},
	}
}

func (t *templateFlags) print(ctx context.Context, s *command.Shell, ref string) (err error) {
	t.Stdin, t.from.Out = s.In, s.Err
	if t.Decrypt, err = t.ageKey.Decrypter(s); err != nil {
		return err
	}
	located, err := source.Locate(ctx, ref, t.from)
	if err != nil {
		return err
	}
	defer located.Close()
	c, err := chart.Load(located.Path)
	if err != nil {
		return err
	}
	text, warnings, failure := chart.Template(ctx, c, t.TemplateOptions)
	if failure != nil && !t.debug {
		return failure
	}
	s.Warn(warnings)
	_, err = io.WriteString(s.Out, text)
	return cmp.Or(failure, err)
}
