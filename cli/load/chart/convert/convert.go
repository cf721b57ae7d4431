// Package convert turns a compose file into the files of a chart that renders the same stack.
package convert

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/cli/load/chart/assemble"
	"shoal/cli/load/chart/yamlnode"
	"shoal/cli/load/compose"
	"shoal/internal/text/lazyregexp"
)

// converter replaces nodes of a compose file with template actions, and collects their values.
type converter struct {
	file, dir string
	isSecret  func(name, value string) bool
	dotEnv    map[string]string
	defaults  map[string][]string // by variable: the default of each use

	values   *yaml.Node
	actions  map[*yaml.Node]string // the pipelines that replace nodes
	files    map[string][]byte
	copied   map[string]string // chart paths, by source path
	envFiles map[string]string // value names, by source path
	notices  []string
	problems []error
}

// Compose converts the text of a compose file. It copies neither secrets nor env files, nor
// the variables of .env for which isSecret is true: those become required values.
func Compose(file, text string, isSecret func(name, value string) bool) (files map[string][]byte, notices []string, err error) {
	roots, syntax := yamlnode.Parse(text)
	if syntax != nil {
		return nil, nil, fmt.Errorf("%s:%d: %s", file, syntax.Line, syntax.Problem)
	}
	if len(roots) != 1 || !yamlnode.IsMapping(yamlnode.Get(roots[0], "services")) {
		return nil, nil, fmt.Errorf(`%s: expected one YAML document with a "services:" key; %s`, file, mergeAdvice)
	}
	c := &converter{
		file: file, isSecret: isSecret, defaults: map[string][]string{}, values: yamlnode.Mapping(0),
		actions: map[*yaml.Node]string{}, files: map[string][]byte{}, copied: map[string]string{}, envFiles: map[string]string{},
	}
	if c.dir, err = filepath.Abs(filepath.Dir(file)); err != nil {
		return nil, nil, err
	}
	if c.dotEnv, err = compose.DotEnv(c.dir); err != nil {
		return nil, nil, err
	}
	c.convert(roots[0])
	c.files["templates/compose.yaml"] = []byte(c.template(roots[0]))
	quoteKeys(c.values)
	c.files["values.yaml"] = []byte(c.encode(c.values))
	return c.files, c.notices, errors.Join(c.problems...)
}

const mergeAdvice = "merge files with 'shoal stack config --skip-interpolation' first"

func (c *converter) fail(n *yaml.Node, format string, args ...any) {
	c.problems = append(c.problems, fmt.Errorf("%s:%d: %s", c.file, n.Line, fmt.Sprintf(format, args...)))
}

func (c *converter) notify(format string, args ...any) {
	if notice := fmt.Sprintf(format, args...); !slices.Contains(c.notices, notice) {
		c.notices = append(c.notices, notice)
	}
}

func (c *converter) convert(root *yaml.Node) {
	if include := yamlnode.Get(root, "include"); include != nil {
		c.fail(include, "a chart cannot include files: %s", mergeAdvice)
	}
	if yamlnode.Get(root, "x-rehearse") != nil {
		c.notify("x-rehearse is left out, because the upgrades of a chart are not rehearsed")
	}
	for i := len(root.Content) - 2; i >= 0; i -= 2 { // extensions hold anchors, which have been expanded
		if key := root.Content[i].Value; key == "name" || key == "version" || strings.HasPrefix(key, "x-") {
			yamlnode.Delete(root, key)
		}
	}
	yamlnode.Walk(root, c.collectDefaults)
	for _, service := range yamlnode.Pairs(yamlnode.Get(root, "services")) {
		c.collectInherited(yamlnode.Get(service, "environment"))
	}
	for key, service := range yamlnode.Pairs(yamlnode.Get(root, "services")) {
		c.service(key.Value, service)
	}
	for key, secret := range yamlnode.Pairs(yamlnode.Get(root, "secrets")) {
		c.secret(key.Value, secret)
	}
	for _, config := range yamlnode.Pairs(yamlnode.Get(root, "configs")) {
		c.config(config)
	}
	yamlnode.Walk(root, func(n *yaml.Node) {
		if _, done := c.actions[n]; !done && strings.Contains(yamlnode.Text(n), "$") {
			c.interpolate(n)
		}
	})
}

var identifierPath = lazyregexp.New(`^([A-Za-z_]\w* ?)+$`)

// value adds a default to values.yaml, and returns the expression that reads it.
func (c *converter) value(def *yaml.Node, path ...string) string {
	parent := c.values
	for _, key := range path[:len(path)-1] {
		parent = yamlnode.Child(parent, key)
	}
	yamlnode.Set(parent, path[len(path)-1], def)
	if identifierPath.MatchString(strings.Join(path, " ")) {
		return ".Values." + strings.Join(path, ".")
	}
	keys := make([]string, len(path))
	for i, key := range path {
		keys[i] = strconv.Quote(key)
	}
	return "(index .Values " + strings.Join(keys, " ") + ")"
}

// asText returns an expression for the text of a value, which is empty for null. toString
// would give "<nil>", and default would also replace 0 and false.
func asText(value string) string { return `(join "" ` + value + ")" }

var ambiguousScalar = lazyregexp.New(`^(?i:[^a-z_].*|y|n|yes|no|on|off|true|false|null)$`)

// quoteKeys quotes the keys that Helm, which reads YAML 1.1, might not take for strings.
func quoteKeys(n *yaml.Node) {
	for key, value := range yamlnode.Pairs(n) {
		if ambiguousScalar.MatchString(key.Value) {
			key.Style = yaml.DoubleQuotedStyle
		}
		quoteKeys(value)
	}
}

// action returns a node that is written as a template action.
func (c *converter) action(pipeline string) *yaml.Node {
	n := yamlnode.String("", 0)
	c.actions[n] = pipeline
	return n
}

// template returns the text of the template. A service with profiles gets its own document.
func (c *converter) template(root *yaml.Node) string {
	services := yamlnode.Get(root, "services")
	var optional strings.Builder
	kept := yamlnode.Mapping(0)
	for key, service := range yamlnode.Pairs(services) {
		var conditions []string
		for _, profile := range yamlnode.Items(yamlnode.Delete(service, "profiles")) {
			conditions = append(conditions, fmt.Sprintf("(has %q %s)", profile.Value, c.value(yamlnode.Sequence(0), "profiles")))
		}
		if conditions == nil {
			kept.Content = append(kept.Content, key, service)
			continue
		}
		document := yamlnode.Mapping(0)
		yamlnode.Set(yamlnode.Child(document, "services"), key.Value, service)
		fmt.Fprintf(&optional, "{{- if or %s }}\n---\n%s{{- end }}\n", strings.Join(conditions, " "), c.document(document))
	}
	services.Content = kept.Content
	return c.document(root) + optional.String()
}

// document encodes placeholders and then replaces them, because actions are not valid YAML.
func (c *converter) document(root *yaml.Node) string {
	var replacements []string
	yamlnode.Walk(root, func(n *yaml.Node) {
		if n.Kind != yaml.ScalarNode { // "{" before an action would be read as part of it
			n.Style &^= yaml.FlowStyle
		}
		if pipeline, ok := c.actions[n]; ok {
			*n = *yamlnode.String(fmt.Sprintf("shoal-template-action-%d-", len(replacements)), 0)
			replacements = append(replacements, n.Value, "{{ "+pipeline+" }}")
		}
	})
	return strings.NewReplacer(replacements...).Replace(assemble.Escape(c.encode(root)))
}

func (c *converter) encode(n *yaml.Node) string {
	var out strings.Builder
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	c.problems = append(c.problems, encoder.Encode(n), encoder.Close())
	return out.String()
}

// quoted returns a string that every version of YAML reads as a string.
func quoted(text string) *yaml.Node {
	n := yamlnode.String(text, 0)
	n.Style = yaml.DoubleQuotedStyle
	return n
}

func null() *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Value: "null"} }
