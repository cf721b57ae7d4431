// Package lazyregexp compiles a pattern on its first use. A package variable from regexp.MustCompile costs every
// command and helper process at its start: up to 300 kB for a long repetition such as {1,253}.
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

// Match reports whether data contains a match.
func (r Regexp) Match(data []byte) bool { return r.compiled().Match(data) }

// FindString returns the first match, or "".
func (r Regexp) FindString(text string) string { return r.compiled().FindString(text) }

// FindStringIndex returns the bounds of the first match, or nil.
func (r Regexp) FindStringIndex(text string) []int { return r.compiled().FindStringIndex(text) }

// FindAllString returns up to n matches, or all for -1.
func (r Regexp) FindAllString(text string, n int) []string {
	return r.compiled().FindAllString(text, n)
}

// FindAllStringIndex returns the bounds of up to n matches.
func (r Regexp) FindAllStringIndex(text string, n int) [][]int {
	return r.compiled().FindAllStringIndex(text, n)
}

// FindAllStringSubmatch returns up to n matches with their groups.
func (r Regexp) FindAllStringSubmatch(text string, n int) [][]string {
	return r.compiled().FindAllStringSubmatch(text, n)
}

// FindAllStringSubmatchIndex returns the bounds of up to n matches and of their groups.
func (r Regexp) FindAllStringSubmatchIndex(text string, n int) [][]int {
	return r.compiled().FindAllStringSubmatchIndex(text, n)
}

// ReplaceAllString replaces each match with a template, in which $1 is the first group.
func (r Regexp) ReplaceAllString(text, template string) string {
	return r.compiled().ReplaceAllString(text, template)
}

// ReplaceAllFunc replaces each match with what replace returns for it.
func (r Regexp) ReplaceAllFunc(data []byte, replace func([]byte) []byte) []byte {
	return r.compiled().ReplaceAllFunc(data, replace)
}
