package chart

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	kubeyaml "k8s.io/apimachinery/pkg/util/yaml"
)

// Lint checks a chart's metadata, values, schema and templates, and the stack that they
// render. The error is what would prevent an install, except that a missing required
// value, and what only Kubernetes could run, are warnings.
func Lint(ctx context.Context, c *Chart, o RenderOptions) (warnings []string, err error) {
	var missing []string
	r := &renderer{RenderOptions: o, source: c, missing: &missing, inspect: true}
	err = r.run(ctx)
	warnings = slices.Concat(lintMetadata(c.helm), lintFiles(c.helm), r.out.Warnings)
	for _, message := range missing {
		warnings = append(warnings, "a required value is missing, so the compose output was not checked: "+r.mask().Replace(message))
	}
	return warnings, err
}

// noteRequired replaces the template function "required" during Lint.
func (r *renderer) noteRequired(message string, value any) any {
	if value != nil && value != "" {
		return value
	}
	if !slices.Contains(*r.missing, message) {
		*r.missing = append(*r.missing, message)
	}
	return ""
}

func lintMetadata(c *helmchart.Chart) []string {
	var warnings []string
	warn := func(format string, args ...any) {
		warnings = append(warnings, c.Name()+"/"+chartFile+": "+fmt.Sprintf(format, args...))
	}
	raw := rawFile(c, chartFile)
	if err := kubeyaml.UnmarshalStrict(raw, &helmchart.Metadata{}); err != nil {
		text := err.Error()
		warn("%s", strings.TrimSpace(text[strings.LastIndex(text, ": ")+1:]))
	}
	var fields values
	if err := kubeyaml.Unmarshal(raw, &fields); err == nil {
		for _, key := range []string{"version", "appVersion"} {
			if _, ok := fields[key].(string); !ok && fields[key] != nil {
				warn("%s is a number, so 1.10 would become 1.1: put it in quotes", key)
			}
		}
	}
	if c.Metadata.APIVersion != helmchart.APIVersionV2 {
		warn("apiVersion should be v2")
	}
	if _, err := semver.StrictNewVersion(c.Metadata.Version); err != nil {
		warn("version %s should have the form MAJOR.MINOR.PATCH", c.Metadata.Version)
	}
	undeclared := map[string]bool{}
	for _, sub := range c.Dependencies() {
		undeclared[sub.Name()] = true
	}
	for _, d := range c.Metadata.Dependencies {
		delete(undeclared, d.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(undeclared)) {
		warn("charts/ contains %s, which is always installed: list it in dependencies, or remove it", name)
	}
	return warnings
}

func lintFiles(c *helmchart.Chart) []string {
	var warnings []string
	if rawFile(c, "values.yml") != nil {
		warnings = append(warnings, c.Name()+"/values.yml: not used for defaults: rename it to "+valuesFile)
	}
	for _, t := range c.Templates {
		switch name := c.Name() + "/" + t.Name; {
		case strings.HasPrefix(path.Base(name), "_"), path.Base(name) == notesFile:
		case c.Metadata.Type == libraryType:
			warnings = append(warnings, name+": a library chart renders nothing: start the file name with _")
		case !slices.Contains([]string{".yaml", ".yml", ".tpl"}, path.Ext(name)):
			warnings = append(warnings, name+": rendered as a compose file: rename it to .yaml, or list it in .helmignore")
		}
	}
	return warnings
}
