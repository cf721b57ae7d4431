package chart

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/engine"

	"shoal/api/appspec"
	"shoal/cli/load/chart/assemble"
	"shoal/cli/load/kube"
)

// TemplateOptions select what [Template] returns.
type TemplateOptions struct {
	RenderOptions
	ShowOnly               []string // see [Rendered.Show]
	IncludeCRDs, SkipTests bool
}

// Template returns the output of a chart, also if shoal would refuse its Kubernetes objects; the
// reasons are then among the warnings. Invalid output is returned together with the error.
func Template(ctx context.Context, c *Chart, o TemplateOptions) (text string, warnings []string, err error) {
	if err := c.checkInstallable(); err != nil {
		return "", nil, err
	}
	r := &renderer{RenderOptions: o.RenderOptions, source: c, inspect: true}
	failure := r.run(ctx)
	out := &r.out
	for i, t := range out.templates {
		if o.NoHooks {
			out.templates[i].Text = kube.WithoutHooks(t.Text, appspec.Events()...)
		} else if o.SkipTests {
			out.templates[i].Text = kube.WithoutHooks(t.Text, appspec.OnTest)
		}
	}
	out.templates = slices.DeleteFunc(out.templates, func(t assemble.Template) bool { return strings.TrimSpace(t.Text) == "" })
	if o.IncludeCRDs {
		out.templates = slices.Concat(out.crds, out.templates)
	}
	if len(o.ShowOnly) == 0 {
		return manifest(out.templates), out.Warnings, failure
	}
	text, err = out.Show(o.ShowOnly)
	return text, out.Warnings, cmp.Or(failure, err)
}

// refuse returns a reason why the chart cannot be installed, or makes it a warning if the chart is only inspected.
func (r *renderer) refuse(err error) error {
	if !r.inspect {
		return err
	}
	r.warn("an install would be refused: %v", err)
	return nil
}

// rendersOnlyData reports whether the output is valid YAML without a section of a compose file. For
// Lint it must be empty, because other keys may be misspelled sections.
func (r *renderer) rendersOnlyData() bool {
	return !slices.ContainsFunc(r.out.templates, func(t assemble.Template) bool {
		keys, err := parseValues(t.Name, []byte(t.Text))
		has := func(section string) bool { return keys[section] != nil }
		return err != nil || r.missing != nil && len(keys) > 0 ||
			slices.ContainsFunc([]string{"services", "networks", "volumes", "secrets", "configs", "include"}, has)
	})
}

// ReleaseName renders the template of Helm's --name-template.
func ReleaseName(ctx context.Context, text string) (string, error) {
	c := &helmchart.Chart{Metadata: &helmchart.Metadata{Name: "name"}, Templates: []*common.File{{Name: "template", Data: []byte(text)}}}
	output, err := engine.Engine{}.RenderWithContext(ctx, c, common.Values{})
	return output["name/template"], err
}
