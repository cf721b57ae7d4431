package system

import (
	"context"
	"fmt"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/internal/text/plain"
)

// row is a line of `shoal ls`.
type row struct{ Name, State, URL, Version, Source string }

// ListCommand returns `shoal ls`.
func ListCommand(s *command.Shell) *command.Command {
	l, f := command.NewList("names")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List applications with their state, URL, version and source",
		Long:  "Lists stacks, chart releases, Git sources, and services that are in no stack. 'shoal status NAME' explains one.",
		Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, c *client.Client, _ []string) error {
			all, err := list(ctx, s, c)
			if err != nil {
				return err
			}
			s.Report(all)
			rows := make([]row, len(all))
			for i, a := range all {
				rows[i] = row{Name: a.Name, State: a.State, URL: firstOf(a.addresses()), Version: plain.Line(a.Version, 0), Source: plain.Line(a.Source, 0)}
			}
			table := format.Table{
				Default: "{{.Name}}\t{{.State}}\t{{.URL}}\t{{.Version}}\t{{.Source}}",
				Quiet:   "{{.Name}}",
				Headers: map[string]string{"Name": "NAME", "State": "STATE", "URL": "URL", "Version": "VERSION", "Source": "SOURCE"},
			}
			return format.Write(s.Out, table, l.Format, l.Quiet, rows)
		}),
	}
}

// firstOf keeps the column narrow. `shoal status NAME` has all addresses.
func firstOf(addresses []string) string {
	switch len(addresses) {
	case 0:
		return ""
	case 1:
		return addresses[0]
	}
	return fmt.Sprintf("%s (+%d)", addresses[0], len(addresses)-1)
}
