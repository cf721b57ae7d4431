package convert

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/cli/load/chart/yamlnode"
	"shoal/internal/text/lazyregexp"
)

// part is literal text, or a variable such as ${NAME:-ARGUMENT}.
type part struct {
	text     string
	name     string
	operator string // "", "-", "?" or "+"; a value cannot be unset, so the colon makes no difference
	argument []part
}

var variableStart = lazyregexp.New(`^\$(?:([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:\}|:?([-?+])))`)

// parse splits text at its variables. Nested, it stops after the brace that ends an argument.
func parse(text string, nested bool) (parts []part, rest string, ok bool) {
	var literal strings.Builder
	flush := func() {
		if literal.Len() > 0 {
			parts = append(parts, part{text: literal.String()})
			literal.Reset()
		}
	}
	for braces := 0; text != ""; {
		if m := variableStart.FindStringSubmatch(text); m != nil {
			flush()
			p := part{name: m[1] + m[2], operator: m[3]}
			if text = text[len(m[0]):]; p.operator != "" {
				if p.argument, text, ok = parse(text, true); !ok {
					return nil, "", false
				}
			}
			parts = append(parts, p)
			continue
		}
		switch {
		case strings.HasPrefix(text, "${"):
			return nil, "", false
		case strings.HasPrefix(text, "$$"):
			text = text[1:]
		case text[0] == '{':
			braces++
		case text[0] == '}' && nested && braces == 0:
			flush()
			return parts, text[1:], true
		case text[0] == '}':
			braces--
		}
		literal.WriteByte(text[0])
		text = text[1:]
	}
	flush()
	return parts, "", !nested
}

// literalText returns the text of parts that have no variables.
func literalText(parts []part) (string, bool) {
	if len(parts) == 0 {
		return "", true
	}
	return parts[0].text, len(parts) == 1 && parts[0].name == ""
}

// collectDefaults records the default of each use of a variable, or "" if it has no literal one.
func (c *converter) collectDefaults(n *yaml.Node) {
	if !strings.Contains(yamlnode.Text(n), "$") {
		return
	}
	parts, _, _ := parse(n.Value, false) // interpolate reports errors
	for ; len(parts) > 0; parts = append(parts[1:], parts[0].argument...) {
		if p := parts[0]; p.name != "" {
			def, ok := literalText(p.argument)
			if !ok || p.operator != "-" {
				def = ""
			}
			c.defaults[p.name] = append(c.defaults[p.name], def)
		}
	}
}

// collectInherited records the variables without a value, which are uses without a default.
func (c *converter) collectInherited(environment *yaml.Node) {
	for _, item := range yamlnode.Items(environment) {
		c.defaults[item.Value] = append(c.defaults[item.Value], "")
	}
	for name, value := range yamlnode.Pairs(environment) {
		if yamlnode.IsNull(value) {
			c.defaults[name.Value] = append(c.defaults[name.Value], "")
		}
	}
}

// interpolate replaces a scalar that has variables with an action.
func (c *converter) interpolate(n *yaml.Node) {
	parts, _, ok := parse(n.Value, false)
	if !ok {
		c.fail(n, `invalid interpolation: use ${NAME} for a variable or "$$" for a literal dollar sign`)
	} else if text, ok := literalText(parts); ok {
		n.Value = text
	} else {
		c.actions[n] = c.expression(parts) + " | quote"
	}
}

func (c *converter) expression(parts []part) string {
	var operands []string
	for _, p := range parts {
		if p.name == "" {
			operands = append(operands, strconv.Quote(p.text))
		} else {
			operands = append(operands, c.variable(p))
		}
	}
	switch len(operands) {
	case 0:
		return `""`
	case 1:
		return operands[0]
	}
	return "(print " + strings.Join(operands, " ") + ")"
}

// variable returns the expression for one use of a variable.
func (c *converter) variable(p part) string {
	if p.name == "COMPOSE_PROJECT_NAME" {
		return ".Release.Name"
	}
	// A default that every use shares is also shown in values.yaml.
	var def string
	if all := slices.Compact(slices.Clone(c.defaults[p.name])); len(all) == 1 {
		def = all[0]
	}
	local, inDotEnv := c.dotEnv[p.name]
	withheld := local != "" && c.isSecret(p.name, local)
	switch {
	case withheld:
		def = ""
	case local != "":
		def = local
		c.notify("copied %s from .env to values.yaml", p.name)
	}
	value := asText(c.value(quoted(def), "variables", p.name))
	unset := def == "" && !inDotEnv
	switch {
	case withheld, p.operator == "?", p.operator == "" && unset && c.isSecret(p.name, ""):
		if def == "" {
			c.notify("variable %[1]s is not in the chart: install with --set-literal variables.%[1]s=VALUE", p.name)
		}
		value = fmt.Sprintf("(required %q %s)", "set variables."+p.name, value)
	case p.operator == "" && unset:
		c.notify("variable %[1]s is empty: set variables.%[1]s", p.name)
	case p.operator == "-" && len(p.argument) > 0:
		value = fmt.Sprintf("(or %s %s)", value, c.expression(p.argument))
	}
	if p.operator == "+" {
		return fmt.Sprintf("(and %s %s)", value, c.expression(p.argument))
	}
	return value
}
