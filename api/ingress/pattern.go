package ingress

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// Pattern replaces what a regular expression matches, as regexp.Regexp.ReplaceAllString does.
type Pattern struct {
	Regexp, Replacement string
	Code                int `json:",omitempty"` // of a redirect; 0: 302
}

func parsePattern(text string) (p Pattern, err error) {
	words := strings.Fields(text)
	if len(words) < 2 || len(words) > 3 {
		return p, errors.New("use a regular expression and its replacement, separated by a space")
	}
	p.Regexp = words[0]
	p.Replacement = words[1]
	if len(words) == 3 {
		p.Code, err = parseNumber[int](words[2])
	}
	return p, err
}

func (p Pattern) String() string {
	if p.Code == 0 {
		return p.Regexp + " " + p.Replacement
	}
	return fmt.Sprint(p.Regexp, " ", p.Replacement, " ", p.Code)
}

func (r Route) checkPatterns() error {
	for _, p := range r.RedirectPatterns {
		if p.Code != 0 && !isRedirectCode(p.Code) {
			return errors.New("invalid redirect_pattern: use the status 301, 302, 303, 307 or 308")
		}
		if err := p.check(); err != nil {
			return fmt.Errorf("invalid redirect_pattern: %w", err)
		}
	}
	for _, p := range r.RewritePatterns {
		if p.Code != 0 {
			return errors.New("invalid rewrite_pattern: only redirect_pattern has a status")
		}
		if err := p.check(); err != nil {
			return fmt.Errorf("invalid rewrite_pattern: %w", err)
		}
	}
	return nil
}

var groupReference = regexp.MustCompile(`\$\$|\$(\w+)|\$\{(\w+)\}`)

func (p Pattern) check() error {
	isBlank := func(c rune) bool { return unicode.IsSpace(c) || unicode.IsControl(c) }
	if p.Regexp == "" || p.Replacement == "" || strings.ContainsFunc(p.Regexp+p.Replacement, isBlank) {
		return errors.New("use a regular expression and a replacement without spaces")
	}
	compiled, err := regexp.Compile(p.Regexp)
	if err != nil {
		return fmt.Errorf("%w: use the syntax of RE2", err)
	}
	for _, reference := range groupReference.FindAllStringSubmatch(p.Replacement, -1) {
		name := cmp.Or(reference[1], reference[2])
		number, err := strconv.Atoi(name)
		isNumbered := err == nil && number <= compiled.NumSubexp()
		if name != "" && !isNumbered && compiled.SubexpIndex(name) < 0 {
			return fmt.Errorf("the expression has no group %.60q: refer to its first group as ${1}", name)
		}
	}
	return nil
}
