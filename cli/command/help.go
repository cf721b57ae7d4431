package command

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
)

// WriteHelp prints what c does, how it is called, and its flags or commands.
func WriteHelp(w io.Writer, c *Command) {
	fmt.Fprintf(w, "Usage:  %s\n\n%s\n", c.usage(), c.Short)
	if c.Long != "" {
		fmt.Fprintf(w, "\n%s\n", strings.TrimSpace(c.Long))
	}
	if len(c.Aliases) > 0 {
		names := []string{c.Path()}
		for _, alias := range c.Aliases {
			names = append(names, c.parent.Path()+" "+alias)
		}
		fmt.Fprintf(w, "\nAliases:\n  %s\n", strings.Join(names, ", "))
	}
	if len(c.Examples) > 0 {
		fmt.Fprintf(w, "\nExamples:\n  %s\n", strings.Join(c.Examples, "\n  "))
	}
	writeCommands(w, c)
	writeFlags(w, c)
	if len(c.Commands) > 0 {
		fmt.Fprintf(w, "\nRun '%s COMMAND --help' for more information on a command.\n", c.Path())
	}
}

func (c *Command) usage() string {
	if c.Run == nil {
		return c.Path() + " COMMAND"
	}
	return strings.TrimSpace(c.Path() + " " + c.Operands)
}

func (f *Flags) sorted() []*Flag {
	return slices.SortedFunc(slices.Values(f.List), func(a, b *Flag) int { return cmp.Compare(a.Name, b.Name) })
}

func writeCommands(w io.Writer, c *Command) {
	var heading string
	tw := tabwriter.NewWriter(w, 0, 1, 3, ' ', 0)
	for _, sub := range c.Commands {
		if topic := cmp.Or(sub.Topic, "Commands"); topic != heading {
			heading = topic
			fmt.Fprintf(tw, "\n%s:\n", heading)
		}
		if !sub.Hidden {
			fmt.Fprintf(tw, "  %s\t%s\n", sub.Name, sub.Short)
		}
	}
	_ = tw.Flush()
}

func writeFlags(w io.Writer, c *Command) {
	byTopic := map[string][]*Flag{}
	for _, f := range c.Flags.sorted() {
		byTopic[f.Topic] = append(byTopic[f.Topic], f)
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		heading := strings.TrimSpace(topic + " Options")
		if c.parent == nil {
			heading = "Global Options"
		}
		writeFlagSection(w, heading, byTopic[topic])
	}
}

func writeFlagSection(w io.Writer, heading string, flags []*Flag) {
	fmt.Fprintf(w, "\n%s:\n", heading)
	tw := tabwriter.NewWriter(w, 0, 1, 3, ' ', 0)
	for _, f := range flags {
		short := "    "
		if f.Short != "" {
			short = "-" + f.Short + ", "
		}
		kind := ""
		if f.kind != "" {
			kind = " " + f.kind
		}
		fmt.Fprintf(tw, "  %s--%s%s\t%s%s\n", short, f.Name, kind, f.Usage, f.note())
	}
	_ = tw.Flush()
}

// note is what --help adds to a flag: its words and its default.
func (f *Flag) note() string {
	var note string
	if len(f.Words) > 0 {
		note += fmt.Sprintf(" (%s)", QuoteAll(f.Words))
	}
	if f.defaults != "" {
		note += fmt.Sprintf(" (default %s)", f.defaults)
	}
	return note
}
