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

// ParseRule returns the alternatives of a rule in the syntax of Traefik 2 or 3.
func ParseRule(text string) ([]Alternative, error) {
	if len(text) > maxRuleBytes {
		return nil, errors.New("its rule is too long")
	}
	p := parser{tokens: regexp.MustCompile("`[^`]+`"+`|"[^"]+"|\w+|&&|\|\||\S`).FindAllString(text, -1)}
	alternatives := p.or()
	if p.failed || len(p.tokens) > 0 {
		return nil, errors.New("its rule is missing or invalid, or has more than 200 alternatives")
	}
	return alternatives, nil
}

// parser has the rest of a rule.
type parser struct {
	tokens []string
	failed bool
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
	args := p.arguments()
	if !slices.Contains([]string{"Host", "HostRegexp", "Path", "PathPrefix", "PathRegexp", "Method"}, name) {
		return []Alternative{{{Name: name, Args: args}}}
	}
	for _, arg := range args {
		alternatives = append(alternatives, Alternative{{Name: name, Args: []string{arg}}})
	}
	return alternatives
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
