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
	Host    string // h1 to h3, or laptop for the commands that set hosts up over SSH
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

// addExamples gives each command below root the lines that run it. Groups have none.
func addExamples(root *command.Command, all []Example) {
	for _, e := range all {
		words := strings.Split(e.Line, " ")
		for i := range words {
			c := commandAt(root, words[i:])
			if c != nil && !slices.Contains(c.Examples, e.Line) {
				c.Examples = append(c.Examples, e.Line)
			}
		}
	}
}

// commandAt returns the command whose path from c is at the start of words, or nil.
func commandAt(c *command.Command, words []string) *command.Command {
	if len(words) == 0 || words[0] != c.Name {
		return nil
	}
	for _, sub := range c.Commands {
		if found := commandAt(sub, words[1:]); found != nil {
			return found
		}
	}
	if c.Run == nil {
		return nil
	}
	return c
}
