package constraint

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The operators that Swarm lacks, besides comparisons.
const (
	opIn        = "in"
	opNotIn     = "notin"
	opExists    = "exists"
	opNotExists = "!exists"
)

// maxValues limits the set of in and notin.
const maxValues = 256

var (
	setPattern        = regexp.MustCompile(`^\s*(\S+)\s+(?i:(in|notin))\s*\((.*)\)\s*$`)
	existsPattern     = regexp.MustCompile(`^\s*(\S+)\s+(?i:(!?exists))()\s*$`)
	comparisonPattern = regexp.MustCompile(`^\s*([^\s<>=!]+)\s*([<>]=?)\s*(.*?)\s*$`)
)

// parseSet parses the operators that Swarm lacks. It returns false if the expression has none.
// Swarm's keys contain no space, '<' or '>', so it accepts none of these expressions.
func parseSet(expression string) (c Constraint, ok bool, err error) {
	if !strings.ContainsAny(expression, "(<>xX") {
		return c, false, nil // spares most of Swarm's expressions the patterns
	}
	var m []string
	for _, pattern := range []*regexp.Regexp{setPattern, existsPattern, comparisonPattern} {
		if m == nil {
			m = pattern.FindStringSubmatch(expression)
		}
	}
	if m == nil || strings.Contains(m[1], "==") || strings.Contains(m[1], "!=") {
		return c, false, nil
	}
	c = Constraint{key: m[1], operator: strings.ToLower(m[2])}
	if err := CheckKey(c.key); err != nil {
		return c, true, err
	}
	switch c.operator {
	case opExists, opNotExists:
	case opIn, opNotIn:
		c.value, err = parseValues(m[3])
	default:
		c.value = m[3]
		if _, invalid := strconv.ParseInt(c.value, 10, 64); invalid != nil {
			err = fmt.Errorf("operator %s requires an integer, not %q", c.operator, c.value)
		}
	}
	return c, true, err
}

// parseValues returns the values of a set, separated by valueSeparator.
func parseValues(list string) (string, error) {
	values := strings.Split(list, ",")
	if len(values) > maxValues {
		return "", fmt.Errorf("a set has at most %d values", maxValues)
	}
	for i, value := range values {
		if values[i] = strings.TrimSpace(value); !valuePattern.MatchString(values[i]) {
			return "", fmt.Errorf("value %q is empty or contains an invalid character; write a set as (a, b)", values[i])
		}
	}
	return strings.Join(values, valueSeparator), nil
}

const valueSeparator = ", "

// CheckKey returns an error unless key names something that a node can have.
func CheckKey(key string) error {
	if _, known := (Facts{}).lookup(key); !known || !validKey(key) {
		return fmt.Errorf("key %q is unknown; allowed values are node.id, node.hostname, node.ip, node.role, node.platform.os, node.platform.arch, node.labels.KEY and engine.labels.KEY", key)
	}
	return nil
}

// validKey also allows the slash of a label such as topology.kubernetes.io/zone.
func validKey(key string) bool {
	if _, known := (Facts{}).lookup(key); known {
		key = strings.ReplaceAll(key, "/", ".")
	}
	return keyPattern.MatchString(key)
}

func (c Constraint) setString() string {
	if c.operator == opIn || c.operator == opNotIn {
		return c.key + " " + c.operator + " (" + c.value + ")"
	}
	return strings.TrimSpace(c.key + " " + c.operator + " " + c.value)
}

// matchSet follows Kubernetes: a node without the label meets only notin and !exists.
func (c Constraint) matchSet(f Facts) bool {
	have, exists := f.Value(c.key)
	switch c.operator {
	case opExists, opNotExists:
		return exists == (c.operator == opExists)
	case opIn, opNotIn:
		for value := range strings.SplitSeq(c.value, valueSeparator) {
			single := Constraint{key: c.key, value: value, negated: c.operator == opNotIn}
			if single.Match(f) != single.negated {
				return c.operator == opIn
			}
		}
		return c.operator == opNotIn
	}
	number, err := strconv.ParseInt(have, 10, 64)
	bound, _ := strconv.ParseInt(c.value, 10, 64) // checked by parseSet
	if number == bound {
		return err == nil && strings.HasSuffix(c.operator, "=")
	}
	return err == nil && number > bound == (c.operator[0] == '>')
}

// Value returns what a key names, and whether the node has it. A label may exist and be empty.
func (f Facts) Value(key string) (value string, exists bool) {
	if label, ok := CutPrefixFold(key, "node.labels."); ok {
		value, exists = f.NodeLabels[label]
	} else if label, ok := CutPrefixFold(key, "engine.labels."); ok {
		value, exists = f.EngineLabels[label]
	} else {
		value, _ = f.lookup(key)
	}
	return value, exists || value != ""
}

// NodeLabel returns the node label that c asks about, and a value with which a node meets c.
// If remove is set, a node meets c without the label.
func (c Constraint) NodeLabel() (key, value string, remove, ok bool) {
	key, ok = CutPrefixFold(c.key, "node.labels.")
	switch c.operator {
	case opExists:
		return key, "true", false, ok
	case "<", ">":
		return key, "", false, false
	}
	value, _, _ = strings.Cut(c.value, valueSeparator)
	return key, value, c.negated || c.operator == opNotIn || c.operator == opNotExists, ok
}

// Terms are alternatives: a node must meet all constraints of one of them, if there are any.
type Terms [][]Constraint

// Match reports whether a node meets one of the terms, or there are none.
func (t Terms) Match(f Facts) bool {
	return len(t) == 0 || slices.ContainsFunc(t, func(term []Constraint) bool { return MatchAll(term, f) })
}
