// Package lazyregexp compiles a pattern on its first use. It is for patterns with a long repetition such as {1,253},
// which would otherwise cost every command and helper process up to 300 kB at its start.
package lazyregexp

import (
	"regexp"
	"sync"
)

// Regexp is safe for concurrent use.
type Regexp struct {
	compiled func() *regexp.Regexp
}

// New takes a constant pattern. An invalid one panics on its first use.
func New(pattern string) Regexp {
	return Regexp{sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })}
}

// MatchString reports whether text contains a match.
func (r Regexp) MatchString(text string) bool { return r.compiled().MatchString(text) }

// FindStringSubmatch returns the first match and its groups, or nil.
func (r Regexp) FindStringSubmatch(text string) []string {
	return r.compiled().FindStringSubmatch(text)
}
