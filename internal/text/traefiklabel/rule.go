package traefiklabel

import (
	"errors"
	"regexp"
	"slices"
	"strings"
)

const (
	maxRuleBytes    = 8 << 10
	maxAlternatives = 200
)

// Not is the name of a Matcher that stands for any negated part of a rule.
const Not = "!"

// Matcher is one condition of a rule. Those for a host, a path or a method have one argument.
type Matcher struct {
	Name string
	Args []string
}

// Alternative has conditions that must all hold.
type Alternative []Matcher

var ruleToken = regexp.MustCompile("`[^`]+`" + `|"[^"]+"|\w+|&&|\|\||\S`)

// ParseRule returns the alternatives of a rule in the syntax of Traefik 2 or 3.
// Without anySpelling, other spellings of a matcher's name stay as they are.
func ParseRule(text string, anySpelling bool) ([]Alternative, error) {
	if len(text) > maxRuleBytes {
		return nil, errors.New("its rule is too long")
	}
	p := parser{tokens: ruleToken.FindAllString(text, -1), anySpelling: anySpelling}
	alternatives := p.or()
	if p.failed || len(p.tokens) > 0 {
		return nil, errors.New("its rule is missing or invalid, or has more than 200 alternatives")
	}
	return alternatives, nil
}

var (
	// A parenthesis in a quoted argument does not end the list.
	hostMatcher = regexp.MustCompile(`(?i)\bhost(?:header)?\s*\(((?:\s*(?:"[^"]*"|\x60[^\x60]*\x60)\s*,)*[^)]*)`)
	hostName    = regexp.MustCompile(`(\*\.)?[\pL\d_.-]+`)
)

// Hosts returns the arguments of all Host matchers in a rule, also in one that ParseRule refuses.
func Hosts(text string) (hosts []string) {
	for _, call := range hostMatcher.FindAllStringSubmatch(text, -1) {
		hosts = append(hosts, hostName.FindAllString(call[1], -1)...)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// parser has the rest of a rule.
type parser struct {
	tokens []string
	failed bool
	// anySpelling accepts all names that Traefik does for a matcher.
	anySpelling bool
}

func (p *parser) next() (token string) {
	if len(p.tokens) > 0 {
		token = p.tokens[0]
		p.tokens = p.tokens[1:]
	}
	return token
}

func (p *parser) at(token string) bool { return !p.failed && len(p.tokens) > 0 && p.tokens[0] == token }

func (p *parser) require(ok bool) { p.failed = p.failed || !ok }

func (p *parser) or() []Alternative {
	alternatives := p.and()
	for p.at("||") {
		p.next()
		alternatives = append(alternatives, p.and()...)
	}
	return alternatives
}

func (p *parser) and() []Alternative {
	alternatives := p.operand()
	for p.at("&&") {
		p.next()
		left := alternatives
		right := p.operand()
		p.require(len(left)*len(right) <= maxAlternatives)
		if p.failed {
			return nil
		}
		alternatives = nil
		for _, a := range left {
			for _, b := range right {
				alternatives = append(alternatives, slices.Concat(a, b))
			}
		}
	}
	return alternatives
}

func (p *parser) operand() (alternatives []Alternative) {
	name := p.next()
	switch name {
	case Not:
		p.operand()
		return []Alternative{{{Name: Not}}}
	case "(":
		alternatives = p.or()
		p.require(p.next() == ")")
		return alternatives
	}
	if p.anySpelling {
		name = matcherName(name)
	}
	args := p.arguments()
	if !slices.Contains([]string{"Host", "HostRegexp", "Path", "PathPrefix", "PathRegexp", "Method"}, name) {
		return []Alternative{{{Name: name, Args: args}}}
	}
	for _, arg := range args {
		alternatives = append(alternatives, Alternative{{Name: name, Args: []string{arg}}})
	}
	return alternatives
}

// matcherName returns the usual spelling. Traefik also accepts names in lower and upper case.
func matcherName(name string) string {
	if strings.EqualFold(name, "HostHeader") {
		return "Host"
	}
	for _, usual := range []string{"Host", "HostRegexp", "Path", "PathPrefix", "PathRegexp", "Method", "Header", "Headers", "ClientIP"} {
		if strings.EqualFold(name, usual) {
			return usual
		}
	}
	return name
}

func (p *parser) arguments() (args []string) {
	p.require(p.at("("))
	for separator := "("; p.at(separator); separator = "," {
		p.next()
		quoted := p.next()
		value := strings.Trim(quoted, "`\"")
		p.require(len(value) == len(quoted)-2)
		args = append(args, value)
	}
	p.require(p.next() == ")")
	return args
}
