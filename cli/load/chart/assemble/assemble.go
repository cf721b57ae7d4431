// Package assemble combines the rendered templates of a chart and its subcharts into one
// stack. It edits their syntax trees and leaves validation to the compose loader.
package assemble

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/cli/load/chart/yamlnode"
	"shoal/cli/load/compose"
	"shoal/cli/load/problem"
	"shoal/internal/apierr"
)

// The sections of a compose file.
const (
	services = "services"
	networks = "networks"
	volumes  = "volumes"
	Secrets  = "secrets"
	Configs  = "configs"
)

func sections() []string { return []string{services, networks, volumes, Secrets, Configs} }

// Chart is one instance of a chart. A subchart with two aliases has two.
type Chart struct {
	Path      string // such as shop/charts/db
	Name      string // in Chart.yaml
	Alias     string // empty if it has none
	Files     map[string][]byte
	Templates []Template
	Parent    *Chart
	Subcharts []*Chart
}

// All returns the chart and everything below it, subcharts first.
func (c *Chart) All() []*Chart {
	var all []*Chart
	for _, sub := range c.Subcharts {
		all = append(all, sub.All()...)
	}
	return append(all, c)
}

// Template is the output of one template.
type Template struct {
	Name string // such as shop/charts/db/templates/service.yaml
	Text string
}

// Ref identifies an object as a chart's templates know it.
type Ref struct {
	Chart   *Chart
	Section string
	Name    string // the key that the template wrote, or the object's explicit name
}

// Result is an assembled stack.
type Result struct {
	Spec     stackspec.Spec
	Hooks    []appspec.Hook
	Warnings []string
	// Names maps secrets and configs to their names in the cluster.
	Names map[Ref]string
	// Secrets is the inline content of secrets, which is known even if Stack fails.
	Secrets []string
	// Locate and LocateError add templates and lines to what a manager reports.
	Locate      func(message string) string
	LocateError func(error) error
}

// document is one YAML document of a template.
type document struct {
	chart *Chart
	file  string
	root  *yaml.Node
}

// definition is one entry of a section. Several templates of a chart may define parts of one object.
type definition struct {
	*document
	section    string
	key, value *yaml.Node
}

func definitions(documents []*document, section string) []definition {
	var all []definition
	for _, d := range documents {
		for key, value := range yamlnode.Pairs(yamlnode.Get(d.root, section)) {
			all = append(all, definition{d, section, key, value})
		}
	}
	return all
}

func (d definition) external() bool {
	external := yamlnode.Get(d.value, "external")
	return yamlnode.IsTrue(external) || yamlnode.IsMapping(external)
}

// name returns the explicit name of an object, or "".
func (d definition) name() string {
	if legacy := yamlnode.Get(d.value, "external", "name"); legacy != nil {
		return yamlnode.Text(legacy)
	}
	return yamlnode.Text(yamlnode.Get(d.value, "name"))
}

// assembler collects problems, so that one run reports all of them.
type assembler struct {
	release  string
	files    map[string][]byte
	written  map[Ref][]definition // secrets and configs, by their original keys
	problems []string
	result   Result
}

// Stack assembles the stack of a release. The result is never nil.
func Stack(ctx context.Context, release string, root *Chart) (*Result, error) {
	a := &assembler{release: release, files: map[string][]byte{}, written: map[Ref][]definition{}}
	documents := a.read(root)
	a.checkConflicts(documents)
	a.recordNames()
	all := groupServices(documents)
	hooks := a.prepareHooks(all)
	if len(a.problems) > 0 {
		return &a.result, problem.Join(a.problems)
	}
	if len(all) == 0 {
		return &a.result, fmt.Errorf("chart %s renders no services: add one in templates/, or check the values that enable them", root.Name)
	}
	project, err := compose.LoadRendered(ctx, a.input(documents))
	if err != nil {
		return &a.result, unmarkError(err)
	}
	for _, warning := range project.Warnings {
		a.result.Warnings = append(a.result.Warnings, unmark(warning))
	}
	a.result.Spec = project.Spec
	a.result.Locate = func(message string) string { return unmark(project.Locate(message)) }
	a.result.LocateError = func(err error) error { return unmarkError(project.LocateError(err)) }
	a.escapeTaskTemplates(all)
	a.extractHooks(all, hooks)
	return &a.result, problem.Join(a.problems)
}

// The compose loader writes FILE:LINE. The mark ends the file name, so that messages can
// say that the line is not the template's own.
const (
	renderedMark = "\x00"
	renderedLine = ": rendered line "
)

func unmark(message string) string {
	return strings.ReplaceAll(message, renderedMark+":", renderedLine)
}

func unmarkError(err error) error {
	if err == nil {
		return nil
	}
	return apierr.Reword(err, unmark(err.Error()))
}

func (a *assembler) input(documents []*document) compose.Rendered {
	in := compose.Rendered{Stack: a.release, Files: a.files}
	for _, d := range documents {
		yamlnode.Walk(d.root, preserveScalar)
		in.Documents = append(in.Documents, compose.Document{Name: d.file + renderedMark, Root: d.root})
	}
	return in
}

// preserveScalar selects a form in which a value survives being encoded again. The
// encoder writes an empty null in a flow mapping as an empty string.
func preserveScalar(n *yaml.Node) {
	switch {
	case yamlnode.IsNull(n):
		n.Value = "null"
	case n.Kind == yaml.ScalarNode && n.ShortTag() == "!!str":
		n.Style = yaml.DoubleQuotedStyle
	}
}

func (a *assembler) fail(file string, line int, format string, args ...any) {
	if line > 0 {
		file += fmt.Sprintf("%s%d", renderedLine, line)
	}
	a.problems = append(a.problems, file+": "+fmt.Sprintf(format, args...))
}

// failAt reports a problem with a node of a definition.
func (a *assembler) failAt(d definition, n *yaml.Node, format string, args ...any) {
	a.fail(d.file, n.Line, "%s.%s: %s", d.section, d.key.Value, fmt.Sprintf(format, args...))
}

// read parses the templates of a chart and its subcharts, and applies their aliases.
func (a *assembler) read(c *Chart) []*document {
	var documents []*document
	for _, sub := range c.Subcharts {
		documents = append(documents, a.read(sub)...)
	}
	for _, t := range c.Templates {
		documents = append(documents, a.parse(c, t)...)
	}
	if c.Alias != "" {
		documents = a.applyAlias(c, documents)
	}
	return documents
}

func (a *assembler) parse(c *Chart, t Template) []*document {
	roots, err := yamlnode.Parse(t.Text)
	if err != nil {
		a.fail(t.Name, err.Line, "%s", err.Problem)
		return nil
	}
	var documents []*document
	for _, root := range roots {
		if !yamlnode.IsMapping(root) {
			a.fail(t.Name, root.Line, `expected a compose file with keys such as "services:"; start the name of a helper file with _`)
		} else if dropEmpty(root); len(root.Content) > 0 {
			d := &document{c, t.Name, root}
			a.confine(d)
			documents = append(documents, d)
		}
	}
	return documents
}

// dropEmpty removes the keys that an "if" or an empty "range" left without a value.
func dropEmpty(root *yaml.Node) {
	dropNulls(root)
	for _, service := range yamlnode.Pairs(yamlnode.Get(root, services)) {
		dropNulls(yamlnode.Get(service, "deploy"))
		dropNulls(service)
	}
}

func dropNulls(n *yaml.Node) {
	for key, value := range maps.Collect(yamlnode.Pairs(n)) {
		if yamlnode.IsNull(value) && !strings.HasPrefix(key.Value, "x-") {
			yamlnode.Delete(n, key.Value)
		}
	}
}

// checkConflicts refuses objects of different charts that Compose would merge silently.
func (a *assembler) checkConflicts(documents []*document) {
	for _, section := range sections() {
		byKey, byName := map[string]definition{}, map[string]definition{}
		for _, d := range definitions(documents, section) {
			if other, ok := byKey[d.key.Value]; ok && other.chart != d.chart && !shared(d, other) {
				a.failAt(d, d.key, "also defined in %s: give one of the charts an alias in Chart.yaml, or rename the key", other.file)
			}
			byKey[d.key.Value] = d
			if section != volumes || d.external() {
				continue
			}
			name := a.clusterName(d)
			if other, ok := byName[name]; ok && other.chart != d.chart && other.key.Value != d.key.Value {
				a.failAt(d, d.key, "volume %s is also defined in %s: remove the explicit name, or include .Chart.Name in it", name, other.file)
			}
			byName[name] = d
		}
	}
}

func shared(a, b definition) bool {
	if a.section == networks && a.key.Value == defaultNetwork {
		return true
	}
	return a.external() && b.external() && a.externalName() == b.externalName()
}

func (d definition) externalName() string {
	if name := d.name(); name != "" {
		return name
	}
	return d.key.Value
}

func (a *assembler) clusterName(d definition) string {
	if d.external() || d.name() != "" {
		return d.externalName()
	}
	return a.release + "_" + d.key.Value
}

func (a *assembler) recordNames() {
	a.result.Names = map[Ref]string{}
	for ref, parts := range a.written {
		d := parts[max(0, slices.IndexFunc(parts, func(d definition) bool { return d.name() != "" }))]
		a.result.Names[ref] = a.clusterName(d)
		if explicit := (Ref{ref.Chart, ref.Section, d.name()}); explicit.Name != "" && a.written[explicit] == nil {
			a.result.Names[explicit] = explicit.Name
		}
	}
}
