// Package constraint reads placement constraints and says which nodes meet
// them. The grammar is Docker Swarm's, `node.labels.zone == a`, with the operators in,
// notin, exists, !exists, <, <=, > and >= added.
package constraint

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
)

// Facts are what constraints may ask about a node.
type Facts struct {
	ID, Hostname, IP, Role string
	OS, Arch               string
	NodeLabels             map[string]string // given by users
	EngineLabels           map[string]string // of the node's Docker Engine
}

// Constraint is one expression: a key that is, or is not, a value.
type Constraint struct {
	key     string
	value   string
	negated bool
	// operator is empty for == and !=.
	operator string
}

var (
	keyPattern   = regexp.MustCompile(`^(?i)[a-z_][a-z0-9\-_.]+$`)
	valuePattern = regexp.MustCompile(`^(?i)[a-z0-9:\-_\s\.\*\(\)\?\+\[\]\\\^\$\|\/]+$`)
)

// Parse reads expressions, all of which a node must meet.
func Parse(expressions []string) ([]Constraint, error) {
	if len(expressions) == 0 {
		return nil, nil
	}
	constraints := make([]Constraint, 0, len(expressions))
	for _, e := range expressions {
		c, err := parse(e)
		if err != nil {
			return nil, err
		}
		constraints = append(constraints, c)
	}
	return constraints, nil
}

func parse(expression string) (Constraint, error) {
	if c, ok, err := parseSet(expression); err != nil {
		return Constraint{}, fmt.Errorf("constraint %q: %w", expression, err)
	} else if ok {
		return c, nil
	}
	c, ok := split(expression)
	switch {
	case !ok:
		return Constraint{}, fmt.Errorf("constraint expected one operator from ==, !=: got %q", expression)
	case !validKey(c.key):
		return Constraint{}, fmt.Errorf("constraint %q: key '%s' is invalid: expected a letter or _ and then letters, digits, '-', '_' and '.'", expression, c.key)
	case !valuePattern.MatchString(c.value):
		return Constraint{}, fmt.Errorf("constraint %q: value '%s' is invalid", expression, c.value)
	}
	return c, nil
}

// ParseStrict parses user input. Unlike Parse, which must accept what Swarm
// accepts, it also rejects keys and roles that no node can have.
func ParseStrict(expression string) (Constraint, error) {
	if c, ok, err := parseSet(expression); ok {
		return c, err
	}
	c, ok := split(expression)
	unknown := CheckKey(c.key)
	switch {
	case !ok:
		return Constraint{}, errors.New(`must be KEY==VALUE or KEY!=VALUE, for example "node.role==worker"`)
	case unknown != nil:
		return Constraint{}, unknown
	case c.value == "":
		return Constraint{}, fmt.Errorf("no value for key %q", c.key)
	case !valuePattern.MatchString(c.value):
		return Constraint{}, fmt.Errorf("value %q contains an invalid character", c.value)
	case strings.EqualFold(c.key, "node.role") && !strings.EqualFold(c.value, "manager") && !strings.EqualFold(c.value, "worker"):
		return Constraint{}, fmt.Errorf(`value %q of node.role must be "manager" or "worker"`, c.value)
	}
	return c, nil
}

func split(expression string) (c Constraint, ok bool) {
	for _, operator := range []string{"==", "!="} {
		if key, value, found := strings.Cut(expression, operator); found {
			return Constraint{key: strings.TrimSpace(key), value: strings.TrimSpace(value), negated: operator == "!="}, true
		}
	}
	return Constraint{}, false
}

// Parts returns the key and value, and whether the operator is !=. They are empty for
// operators other than == and !=.
func (c Constraint) Parts() (key, value string, negated bool) {
	if c.operator != "" {
		return "", "", false
	}
	return c.key, c.value, c.negated
}

// String is the constraint in its plain form.
func (c Constraint) String() string {
	if c.operator != "" {
		return c.setString()
	}
	if c.negated {
		return c.key + " != " + c.value
	}
	return c.key + " == " + c.value
}

// MatchAll reports whether a node meets all constraints.
func MatchAll(constraints []Constraint, f Facts) bool {
	for _, c := range constraints {
		if !c.Match(f) {
			return false
		}
	}
	return true
}

// Match reports whether a node meets the constraint. Values compare without
// regard to case; keys of labels do not. A label that the node lacks is the
// empty string, and a key that nobody knows is met by no node.
func (c Constraint) Match(f Facts) bool {
	if c.operator != "" {
		return c.matchSet(f)
	}
	if strings.EqualFold(c.key, "node.ip") {
		return c.compareIP(f.IP)
	}
	// A host that replaces several nodes could meet no constraint that excludes one of them.
	requiresHostname := strings.EqualFold(c.key, "node.hostname") && !c.negated
	if requiresHostname && f.Replaces(c.value) {
		return true
	}
	have, known := f.lookup(c.key)
	return known && c.compare(have)
}

// ReplacesLabel is the node label that lists the hostnames of lost nodes, separated by commas. What requires one of
// those hostnames may use the node.
const ReplacesLabel = "shoal.replaces"

// Replaces reports whether the node has taken the place of the one with a hostname.
func (f Facts) Replaces(hostname string) bool {
	for replaced := range strings.SplitSeq(f.NodeLabels[ReplacesLabel], ",") {
		if replaced != "" && strings.EqualFold(replaced, hostname) {
			return true
		}
	}
	return false
}

// lookup returns the fact that a constraint key names.
func (f Facts) lookup(key string) (value string, known bool) {
	if label, ok := CutPrefixFold(key, "node.labels."); ok {
		return f.NodeLabels[label], true
	}
	if label, ok := CutPrefixFold(key, "engine.labels."); ok {
		return f.EngineLabels[label], true
	}
	switch strings.ToLower(key) {
	case "node.id":
		return f.ID, true
	case "node.hostname":
		return f.Hostname, true
	case "node.ip":
		return f.IP, true
	case "node.role":
		return f.Role, true
	case "node.platform.os":
		return f.OS, true
	case "node.platform.arch":
		return f.Arch, true
	}
	return "", false
}

func (c Constraint) compare(have string) bool {
	return strings.EqualFold(have, c.value) != c.negated
}

// compareIP takes an address, or a network that the node's address is in.
func (c Constraint) compareIP(have string) bool {
	ip, err := netip.ParseAddr(have)
	if err != nil {
		return false
	}
	if network, err := netip.ParsePrefix(c.value); err == nil {
		return network.Contains(ip) != c.negated
	}
	want, err := netip.ParseAddr(c.value)
	return err == nil && (want == ip) != c.negated
}

// CutPrefixFold returns s without a prefix that it has in whatever case.
func CutPrefixFold(s, prefix string) (string, bool) {
	if len(s) <= len(prefix) || !strings.EqualFold(s[:len(prefix)], prefix) {
		return "", false
	}
	return s[len(prefix):], true
}
