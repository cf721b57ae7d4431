package compose

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"shoal/internal/text/plain"
)

type interpolationMapping = template.Mapping

// Bounds of variables in one value: they are filled in by a search that starts
// again behind each of them.
const (
	maxDollars   = 10_000
	maxVariables = 1000
	maxNested    = 20
	maxFilled    = 1 << 20
)

// reader turns the nodes of one document into values: aliases followed, merge
// keys merged, variables filled in.
type reader struct {
	*scan
	source *source
	env    types.Mapping
	failed bool
	owners map[int]string // by line: the top-level key under which it was first read
}

func (r *reader) stop(n *yaml.Node, p path, format string, args ...any) any {
	r.failed = true
	r.fail(r.source, p, n.Line, format, args...)
	return nil
}

// spend counts bytes of the expanded document, and stops the reader above the limit.
func (r *reader) spend(n *yaml.Node, bytes int) bool {
	if !r.expanded.add(bytes) && !r.failed {
		r.stop(n, "", "%v", errExpanded)
	}
	return !r.failed
}

func (r *reader) value(n *yaml.Node, p path, depth int) any {
	r.values++
	switch {
	case r.failed:
		return nil
	case r.values > maxValues:
		return r.stop(n, "", "more than %d values after expanding aliases", maxValues)
	case depth > maxDepth:
		return r.stop(n, "", "nested deeper than %d levels; does an alias contain itself?", maxDepth)
	case !r.spend(n, len(p)+len(n.Value)):
		return nil
	}
	if p != "" {
		r.source.lines[p] = n.Line
	}
	r.recordAnchor(n, p)
	switch n.Kind {
	case yaml.DocumentNode:
		if len(n.Content) == 0 {
			return nil
		}
		return r.value(n.Content[0], p, depth)
	case yaml.AliasNode:
		line := r.source.lines[p]
		v := r.value(n.Alias, p, depth+1)
		r.source.lines[p] = line // where it is used
		return v
	case yaml.MappingNode:
		out := map[string]any{}
		r.mapping(n, p, depth, out)
		return out
	case yaml.SequenceNode:
		out := []any{}
		for _, item := range n.Content {
			if item.Tag != "!reset" {
				out = append(out, r.value(item, p.item(len(out)), depth+1))
			}
		}
		if strings.HasSuffix(string(p), separator+"environment") || strings.HasSuffix(string(p), separator+"labels") {
			seen := map[string]bool{} // compose-go drops repeated items before it validates
			out = slices.DeleteFunc(out, func(v any) bool {
				text, ok := v.(string)
				repeated := ok && seen[text]
				seen[text] = true
				return repeated
			})
		}
		r.source.lists[p] = out
		return out
	default:
		return r.scalar(n, p)
	}
}

// recordAnchor marks the top-level key that holds an anchor. A chart's aliases are
// already expanded, so only a line that recurs under another key shows one.
func (r *reader) recordAnchor(n *yaml.Node, p path) {
	top, _, _ := strings.Cut(string(p), separator)
	switch owner := r.owners[n.Line]; {
	case n.Anchor != "":
		r.origin.anchored[top] = true
	case r.in.rendered == nil:
	case owner == "":
		r.owners[n.Line] = top
	case owner != top:
		r.origin.anchored[owner] = true
	}
}

// mapping adds what n has to out; what is merged into it goes first.
func (r *reader) mapping(n *yaml.Node, p path, depth int, out map[string]any) {
	for i := 0; i+1 < len(n.Content); i += 2 {
		if isMergeKey(n.Content[i]) {
			r.merged(n.Content[i+1], p, depth+1, out)
		}
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content) && !r.failed; i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if isMergeKey(key) {
			continue
		}
		if key.Kind == yaml.AliasNode {
			key = key.Alias
		}
		if key.Kind != yaml.ScalarNode || key.ShortTag() != "!!str" {
			r.stop(key, p, "key %q is not a string: put it in quotes", plain.Cut(key.Value, maxQuoted))
			return
		}
		at := p.next(key.Value)
		if line := seen[key.Value]; line > 0 {
			r.stop(key, at, "duplicate key, also on line %d: remove one", line)
			return
		}
		seen[key.Value] = key.Line
		if value.Tag == "!reset" {
			r.spend(key, len(at))
			continue
		}
		before := r.expanded.bytes
		out[key.Value] = r.value(value, at, depth+1)
		if key.Value == "environment" || key.Value == "args" {
			r.spend(key, passedThrough(out[key.Value], r.env))
		}
		if isWorkloadSection(string(p)) {
			r.source.sizes[at] += r.expanded.bytes - before
		}
		r.source.lines[at] = key.Line
	}
}

func isMergeKey(n *yaml.Node) bool {
	return n.Value == "<<" && (n.Style == 0 || n.ShortTag() == "!!merge")
}

func (r *reader) merged(n *yaml.Node, p path, depth int, out map[string]any) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	r.values++
	switch {
	case depth > maxDepth || r.values > maxValues:
		r.stop(n, p, "the YAML merge is circular or too large")
	case n.Kind == yaml.SequenceNode:
		for _, one := range slices.Backward(n.Content) { // the first one wins
			r.merged(one, p, depth+1, out)
		}
	case n.Kind == yaml.MappingNode:
		r.mapping(n, p, depth, out)
	default:
		r.stop(n, p, `"<<" can only merge mappings`)
	}
}

func (r *reader) scalar(n *yaml.Node, p path) any {
	plain := *n
	if strings.HasPrefix(plain.Tag, "!") && !strings.HasPrefix(plain.Tag, "!!") {
		plain.Tag = "" // !override
	}
	var v any
	if err := plain.Decode(&v); err != nil {
		r.syntax(r.source, err, nil)
		r.failed = true
		return nil
	}
	text, ok := v.(string)
	if !ok {
		r.source.texts[p] = n.Value
		r.typed(n, p, v)
		return v
	}
	text = r.fill(n, p, text)
	r.notePassedOn(p, text)
	r.source.texts[p] = text
	return text
}

// typed tells of what YAML takes for a number and what was meant as text: a
// postal code such as 01234 arrives as 668, with Docker too. It may be a
// password, so no value is told.
func (r *reader) typed(n *yaml.Node, p path, v any) {
	texts := func(key string) bool {
		return slices.Contains([]string{"environment", "labels", "args", "annotations"}, key)
	}
	if read := fmt.Sprint(v); v != nil && read != n.Value && slices.ContainsFunc(p.parts(), texts) {
		at := r.source.place
		at.line = n.Line
		r.report.notes = append(r.report.notes, finding{at, p, "YAML parses this as a number and changes its format: put it in quotes"})
	}
}

// fill puts variables into a text.
func (r *reader) fill(n *yaml.Node, p path, text string) string {
	if r.in.rendered != nil || r.in.raw || !strings.Contains(text, "$") {
		return text
	}
	if strings.Count(text, "$") > maxDollars || strings.Count(text, "${") > maxVariables || nesting(text) > maxNested {
		r.stop(n, p, "more than %d variables in one value, or more than %d levels of nesting", maxVariables, maxNested)
		return ""
	}
	filled := 0
	out, err := template.SubstituteWithOptions(text, func(name string) (string, bool) {
		r.in.dependOn(name)
		v, ok := r.env[name]
		lacksDefault := !ok && regexp.MustCompile(`(^|[^$])\$(\{`+name+`\}|`+name+`([^A-Za-z0-9_]|$))`).MatchString(text)
		if lacksDefault && r.reachesResult(text, name) {
			r.unset(n, p, name)
		}
		r.in.memory.variables.see(name, v)
		r.recordVariable(n, p, name, !lacksDefault)
		if filled += len(v); filled > maxFilled {
			return "", true
		}
		return v, ok
	}, template.WithoutLogging)
	if filled > maxFilled {
		r.stop(n, p, "value exceeds 1 MiB after interpolation")
		return ""
	}
	if err != nil {
		r.fail(r.source, p, n.Line, "%s", variableFault(err))
		return ""
	}
	r.spend(n, filled)
	return out
}

// notePassedOn records the variable of a list item such as "environment: [NAME]", which compose-go resolves unseen.
func (r *reader) notePassedOn(p path, text string) {
	if r.in.rendered != nil || strings.Contains(text, "=") {
		return
	}
	parts := p.parts()
	isListItem := len(parts) > 3 && parts[len(parts)-2] == "environment" && strings.HasPrefix(parts[len(parts)-1], "[")
	if isListItem && isWorkloadSection(parts[0]) {
		r.in.dependOn(text)
		r.in.memory.variables.see(text, r.env[text])
	}
}

// reachesResult is false for a variable in a default that is not used, as B in ${A:-$B} if A is set.
func (r *reader) reachesResult(text, name string) bool {
	if nesting(text) < 2 && !strings.Contains(text, "$"+name) {
		return true
	}
	out, _ := template.SubstituteWithOptions(text, func(other string) (string, bool) { // the caller reports an error
		if other == name {
			return missingVariable, true
		}
		value, isSet := r.env[other]
		return value[:min(len(value), 1)], isSet
	}, template.WithoutLogging)
	return strings.Contains(out, missingVariable)
}

func (r *reader) unset(n *yaml.Node, p path, name string) {
	if name == projectName {
		return
	}
	at := r.source.place
	at.line = n.Line
	remedy := "set it in the shell or an env file, or write ${" + name + ":-} for an empty value"
	if strings.Contains(n.Value, "$"+name) { // without braces, as in shell scripts and nginx's files
		remedy += "; to keep it as written, use $$" + name
	}
	if regexp.MustCompile(`\$\{\w+:?-[^}]*\$` + name).MatchString(n.Value) {
		remedy = `write "$$" for each "$" in a default value to keep it as written, as docker stack deploy does`
	}
	r.report.unset = append(r.report.unset, finding{at, p, "variable " + name + " is not set: " + remedy})
}

func variableFault(err error) string {
	if missing, ok := errors.AsType[*template.MissingRequiredError](err); ok {
		if missing.Reason != "" {
			return "variable " + missing.Variable + " is required (" + missing.Reason + "): export it or add it to .env"
		}
		return "variable " + missing.Variable + " is required: export it or add it to .env"
	}
	return `invalid interpolation: use ${NAME} for a variable or "$$" for a literal dollar sign`
}

// nesting is how deep ${…} stand within each other, at most.
func nesting(text string) (deepest int) {
	depth := 0
	for i := range len(text) {
		switch {
		case strings.HasPrefix(text[i:], "${"):
			depth++
			deepest = max(deepest, depth)
		case text[i] == '}' && depth > 0:
			depth--
		}
	}
	return deepest
}

// maxQuoted keeps a value from filling a message.
const maxQuoted = 60
