package cli

import (
	_ "embed"
	"slices"
	"strings"

	"shoal/cli/command"
)

// examples is a walk through a cluster, from its making to its end, a line for
// each step: the host, ':' or '&', and what is typed there. --help shows those of
// its command; all of them, in this order, are run by a test on hosts with real
// engines.
//
//go:embed examples.txt
var examples string

// Example is a line of the walk.
type Example struct {
	Host    string // h1 to h3
	Line    string // for a shell
	Endless bool   // until it is interrupted
}

// Examples returns the walk, in order.
func Examples() (all []Example) {
	for line := range strings.Lines(examples) {
		at := strings.IndexAny(line, ":&")
		all = append(all, Example{Host: line[:at], Line: strings.TrimSpace(line[at+1:]), Endless: line[at] == '&'})
	}
	return all
}

// of reports whether a line is about c.
func (e Example) of(c *command.Command) bool {
	return strings.Contains(" "+e.Line+" ", " "+c.Path()+" ")
}

// addExamples gives each command below c the lines about it. Groups have none.
func addExamples(c *command.Command, all []Example) {
	for _, sub := range c.Commands {
		addExamples(sub, all)
	}
	if len(c.Commands) > 0 {
		return
	}
	for _, e := range all {
		if e.of(c) && !slices.Contains(c.Examples, e.Line) {
			c.Examples = append(c.Examples, e.Line)
		}
	}
}
