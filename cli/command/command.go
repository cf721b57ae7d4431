// Package command provides what all commands share: the command and flag types,
// argument parsing, help, completion, exit codes and the connection to the daemon.
//
// Arguments are normalised (normalise.go) to the one form urfave/cli parses
// as Docker's users mean it; urfave/cli is imported by this package alone.
package command

import (
	"context"
	"fmt"
	"slices"
	"strings"

	ucli "github.com/urfave/cli/v2"

	"shoal/cli/connect/sshcluster"
)

// Command is one node of the command tree. It becomes an urfave/cli command;
// what urfave/cli cannot say (where flags may stand, how many operands) is here.
// One with both Run and Commands runs itself unless its first argument names one of those.
type Command struct {
	Name     string
	Aliases  []string
	Operands string // "[OPTIONS] SERVICE"
	Short    string
	Long     string // further paragraphs of --help
	Examples []string
	Flags    *Flags
	// StopAtOperand: flags end at the first operand, as in service create.
	StopAtOperand bool
	KeepDashes    bool // "--" is passed to Run, because it separates the operands from a program
	Min, Max      int  // operands; max < 0: no limit
	Commands      []*Command
	Hidden        bool
	OnNode        bool   // it acts on the node that receives it, so no other manager may
	Reports       bool   // Run calls Shell.Report; a --format flag implies it
	Topic         string // heading in the parent's help; empty: "Commands"
	// Completes names what an operand is: "service", "stack", "node", "network", "volume", "secret", "config" or words.
	Completes string
	Run       func(ctx context.Context, args []string) error

	parent *Command
}

// Path is the command as typed: "shoal service create".
func (c *Command) Path() string {
	if c.parent == nil {
		return c.Name
	}
	return c.parent.Path() + " " + c.Name
}

// Link sets what the tree needs: parents, and flags where there are none.
func (c *Command) Link() *Command {
	if c.Flags == nil {
		c.Flags = &Flags{}
	}
	for _, sub := range c.Commands {
		sub.parent = c
		sub.Link()
	}
	return c
}

func (c *Command) find(name string) *Command {
	for _, sub := range c.Commands {
		if sub.Name == name || slices.Contains(sub.Aliases, name) {
			return sub
		}
	}
	return nil
}

func (c *Command) isRunnableGroup() bool { return c.Run != nil && len(c.Commands) > 0 }

// checkOperands refuses a wrong number of operands in Docker's words.
func (c *Command) checkOperands(args []string) error {
	n := len(args)
	switch {
	case c.Max == 0 && n > 0:
		return usageError(1, c, "shoal: '%s' accepts no arguments", c.Path())
	case c.Min == c.Max && n != c.Min:
		return usageError(1, c, "shoal: '%s' requires %s", c.Path(), plural(c.Min))
	case n < c.Min:
		return usageError(1, c, "shoal: '%s' requires at least %s", c.Path(), plural(c.Min))
	case c.Max >= 0 && n > c.Max:
		return usageError(1, c, "shoal: '%s' requires at most %s", c.Path(), plural(c.Max))
	}
	if c.StopAtOperand { // the others are arguments of a program
		args = args[:c.Min]
	}
	if i := slices.Index(args, "--"); c.KeepDashes && i >= 0 {
		args = args[:i]
	}
	for _, arg := range args {
		if strings.TrimSpace(arg) == "" {
			return usageError(1, c, "shoal: '%s' was given an empty argument", c.Path())
		}
	}
	return nil
}

func plural(n int) string {
	if n == 1 {
		return "1 argument"
	}
	return fmt.Sprintf("%d arguments", n)
}

// App makes the urfave/cli application for a line. Nothing of its own help,
// version, completion or error printing is wanted.
func (s *Shell) App(line *Line) *ucli.App {
	root := s.Root.urfave(line.command)
	return &ucli.App{
		Name: root.Name, Usage: root.Usage,
		Flags: root.Flags, Commands: root.Subcommands,
		HideHelp: true, HideHelpCommand: true, HideVersion: true,
		DisableSliceFlagSeparator: true,
		Reader:                    s.In, Writer: s.Out, ErrWriter: s.Err,
		ExitErrHandler: func(*ucli.Context, error) {},
		OnUsageError:   root.OnUsageError,
	}
}

// isWithin reports whether c is a group or one of the commands below it.
func (c *Command) isWithin(group *Command) bool {
	return c == group || c.parent != nil && c.parent.isWithin(group)
}

// urfave converts c, and those of its subcommands that lead to target.
func (c *Command) urfave(target *Command) *ucli.Command {
	u := &ucli.Command{
		Name: c.Name, Aliases: c.Aliases, Usage: c.Short,
		HideHelp: true, HideHelpCommand: true,
		OnUsageError: func(_ *ucli.Context, err error, _ bool) error {
			if c.Flags.refused != nil { // what Set said, before package flag rewrote it
				err = c.Flags.refused
			}
			return usageError(CodeFlag, c, "%w", err)
		},
	}
	for _, sub := range c.Commands {
		if target.isWithin(sub) {
			u.Subcommands = append(u.Subcommands, sub.urfave(target))
		}
	}
	if c.isRunnableGroup() { // urfave/cli would take an operand for a subcommand, even after "--"
		itself := *c
		itself.Commands = nil
		u.Subcommands = append(u.Subcommands, itself.urfave(target))
		return u
	}
	for _, f := range c.Flags.List {
		u.Flags = append(u.Flags, &ucli.GenericFlag{Name: f.Name, Usage: f.Usage, Value: f})
	}
	if c.Run != nil {
		u.Action = func(ctx *ucli.Context) error {
			args := ctx.Args().Slice()
			if err := c.checkOperands(args); err != nil {
				return err
			}
			if c.OnNode {
				return c.Run(sshcluster.ForNode(ctx.Context), args)
			}
			return c.Run(ctx.Context, args)
		}
	}
	return u
}
