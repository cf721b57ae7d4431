package yamlnode

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/yamlalias"
)

// Limits on one file after its aliases are expanded.
const (
	maxNodes = 100_000
	maxDepth = 100
)

// Error is a problem at a line. It quotes nothing from the file, which may hold secrets.
type Error struct {
	Line    int
	Problem string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Problem) }

// Parse returns the documents that are not empty. Aliases and merge keys are expanded,
// so that editing one node changes nothing else.
func Parse(text string) ([]*yaml.Node, *Error) {
	if err := yamlalias.Check(text); err != nil {
		return nil, &Error{Line: 1, Problem: err.Error()}
	}
	var roots []*yaml.Node
	var e expander
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return roots, e.err
		}
		if err != nil {
			return nil, SyntaxError(err)
		}
		if len(document.Content) > 0 && !IsNull(document.Content[0]) {
			roots = append(roots, e.expand(document.Content[0], 0))
		}
	}
}

var errorPosition = lazyregexp.New(`(?:line |\bL)(\d+)(?:, column \d+|\.C\d+)?(?:-[LC.\d]+)?:`)

// SyntaxError converts an error of a YAML parser.
func SyntaxError(err error) *Error {
	out := &Error{Problem: err.Error()}
	if all := errorPosition.FindAllStringSubmatchIndex(out.Problem, -1); all != nil {
		last := all[len(all)-1]
		out.Line, _ = strconv.Atoi(out.Problem[last[2]:last[3]]) // the pattern matched digits
		out.Problem = out.Problem[last[1]:]
	}
	switch {
	case strings.Contains(out.Problem, "unknown anchor"):
		out.Problem = "unknown anchor: put a value that starts with * in quotes"
	case strings.Contains(out.Problem, "map key"):
		out.Problem = "a key is not a string: put a value that starts with { or [ in quotes"
	case strings.Contains(out.Problem, "cannot unmarshal"):
		out.Problem = `expected a mapping, such as "key: value"`
	case strings.Contains(out.Problem, "`"):
		out.Problem = "a value does not match its tag: put a value that starts with ! in quotes"
	}
	out.Problem = "invalid YAML: " + strings.TrimSpace(strings.TrimPrefix(out.Problem, "error converting YAML to JSON: yaml: "))
	return out
}

type expander struct {
	nodes int
	err   *Error
}

func (e *expander) fail(n *yaml.Node, problem string) {
	if e.err == nil {
		e.err = &Error{n.Line, problem}
	}
}

func (e *expander) expand(n *yaml.Node, depth int) *yaml.Node {
	if e.nodes++; e.nodes > maxNodes || depth > maxDepth {
		e.fail(n, fmt.Sprintf("more than %d values or %d levels after expanding aliases", maxNodes, maxDepth))
		return Mapping(n.Line)
	}
	if n.Kind == yaml.AliasNode {
		return e.expand(n.Alias, depth+1)
	}
	out := &yaml.Node{Kind: n.Kind, Style: n.Style, Tag: n.Tag, Value: n.Value, Line: n.Line}
	if n.Kind != yaml.MappingNode {
		for _, item := range n.Content {
			out.Content = append(out.Content, e.expand(item, depth+1))
		}
		return out
	}
	var merged []*yaml.Node
	for key, value := range Pairs(n) {
		switch value = e.expand(value, depth+1); {
		case key.ShortTag() != "!!merge":
			out.Content = append(out.Content, e.expand(key, depth+1), value)
		case value.Kind == yaml.SequenceNode:
			merged = append(merged, value.Content...)
		default:
			merged = append(merged, value)
		}
	}
	e.merge(out, merged)
	return out
}

// merge adds the keys that a mapping lacks. Earlier sources take precedence.
func (e *expander) merge(into *yaml.Node, sources []*yaml.Node) {
	for _, source := range sources {
		if !IsMapping(source) {
			e.fail(source, `"<<" can only merge mappings`)
		}
		for key, value := range Pairs(source) {
			if index(into, key.Value) < 0 {
				into.Content = append(into.Content, key, value)
			}
		}
	}
}

// Walk calls visit for n and every value below it, but not for keys.
func Walk(n *yaml.Node, visit func(*yaml.Node)) {
	visit(n)
	for i, child := range n.Content {
		if n.Kind != yaml.MappingNode || i%2 == 1 {
			Walk(child, visit)
		}
	}
}
