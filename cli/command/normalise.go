package command

import (
	"slices"
	"strings"
)

// Line is a command line in the one form that urfave/cli reads as Docker's
// parser would: long flags with their values glued on, then "--", then operands.
type Line struct {
	Args    []string
	command *Command
	Help    *Command // print this command's help instead
	Asked   bool     // because --help was given
	All     bool     // and --all, for all commands instead of the common ones
}

// Version reports whether --version stands before any command.
func (l *Line) Version() bool {
	for _, arg := range l.Args {
		if arg == "--version=true" {
			return true
		}
		if !IsFlag(arg) {
			return false
		}
	}
	return false
}

// Normalise rewrites the arguments of root, and refuses flags and commands that
// do not exist. It looks at names only; values are for the flags to judge.
func Normalise(root *Command, args []string) (*Line, error) {
	l := &Line{command: root, All: slices.Contains(args, "--all") || slices.Contains(args, "-a")}
	for {
		c := l.command
		if len(c.Commands) == 0 {
			return l, l.leaf(args)
		}
		namesSubcommand := len(args) > 0 && c.find(args[0]) != nil
		if c.isRunnableGroup() && !namesSubcommand {
			l.Args = append(l.Args, c.Name)
			return l, l.leaf(args)
		}
		rest, err := l.leading(args)
		if err != nil || l.Help != nil {
			return l, err
		}
		if len(rest) == 0 {
			l.Help = c
			return l, nil
		}
		sub := c.find(rest[0])
		switch {
		case sub == nil && rest[0] == "help":
			l.Asked = true
			return l, l.helpFor(rest[1:])
		case sub == nil:
			return nil, c.unknownCommand(rest[0])
		}
		l.Args = append(l.Args, sub.Name)
		l.command, args = sub, rest[1:]
	}
}

// helpFor is `shoal help service create`.
func (l *Line) helpFor(names []string) error {
	c := l.command
	for _, name := range names {
		if IsFlag(name) {
			continue
		}
		sub := c.find(name)
		if sub == nil {
			return c.unknownCommand(name)
		}
		c = sub
	}
	l.Help = c
	return nil
}

// leading takes the flags in front of a subcommand and returns the rest.
func (l *Line) leading(args []string) ([]string, error) {
	for len(args) > 0 {
		arg := args[0]
		if arg == "--" {
			return args[1:], nil
		}
		if !IsFlag(arg) {
			return args, nil
		}
		flags, n, err := l.flag(args)
		if err != nil || l.Help != nil {
			return nil, err
		}
		l.Args = append(l.Args, flags...)
		args = args[n:]
	}
	return nil, nil
}

// leaf takes flags and operands of a command that has no subcommands.
func (l *Line) leaf(args []string) error {
	var operands []string
	for len(args) > 0 {
		arg := args[0]
		if arg == "--" {
			if l.command.KeepDashes {
				operands = append(operands, arg)
			}
			operands = append(operands, args[1:]...)
			break
		}
		if !IsFlag(arg) {
			if l.command.StopAtOperand {
				operands = append(operands, args...)
				break
			}
			operands = append(operands, arg)
			args = args[1:]
			continue
		}
		flags, n, err := l.flag(args)
		if err != nil || l.Help != nil {
			return err
		}
		l.Args = append(l.Args, flags...)
		args = args[n:]
	}
	l.Args = append(append(l.Args, "--"), operands...)
	return nil
}

// IsFlag reports whether an argument is a flag: a lone dash is an operand.
func IsFlag(arg string) bool { return len(arg) > 1 && arg[0] == '-' }

// flag normalises the flag in args[0] and says how many arguments it took.
func (l *Line) flag(args []string) (out []string, n int, err error) {
	if strings.HasPrefix(args[0], "--") {
		return l.long(args)
	}
	return l.cluster(args)
}

func (l *Line) long(args []string) (out []string, n int, err error) {
	name, val, glued := strings.Cut(args[0][2:], "=")
	f := l.command.Flags.Find(name)
	switch {
	case f == nil && name == "help" && !glued:
		l.Help, l.Asked = l.command, true
		return nil, 1, nil
	case f == nil && (name == "" || name[0] == '-'):
		return nil, 0, usageError(CodeFlag, l.command, "bad flag syntax: %s", args[0])
	case f == nil:
		return nil, 0, l.command.unknownFlag(name)
	case glued:
		return []string{"--" + name + "=" + val}, 1, nil
	case f.Boolean:
		return []string{"--" + name + "=true"}, 1, nil
	case len(args) < 2:
		return nil, 0, usageError(CodeFlag, l.command, "flag needs an argument: --%s", name)
	}
	return []string{"--" + name + "=" + args[1]}, 2, nil
}

// cluster takes -q, -dq, -eA=1, -e A=1 and -t=true.
func (l *Line) cluster(args []string) (out []string, n int, err error) {
	letters := args[0][1:]
	for letters != "" {
		c := firstRune(letters)
		f := l.command.Flags.findShort(c)
		if f == nil && c == "h" {
			l.Help, l.Asked = l.command, true
			return nil, 1, nil
		}
		if f == nil {
			hint := l.command.globalFlagHint("-"+c, l.command.root().Flags.findShort(c))
			return nil, 0, usageError(CodeFlag, l.command, "unknown shorthand flag: '%s' in %s%s", c, args[0], hint)
		}
		letters = letters[len(c):]
		glued, isGlued := strings.CutPrefix(letters, "=")
		switch {
		case isGlued:
			return append(out, "--"+f.Name+"="+glued), 1, nil
		case f.Boolean:
			out = append(out, "--"+f.Name+"=true")
		case letters != "":
			return append(out, "--"+f.Name+"="+letters), 1, nil
		case len(args) < 2:
			return nil, 0, usageError(CodeFlag, l.command, "flag needs an argument: '%s' in %s", c, args[0])
		default:
			return append(out, "--"+f.Name+"="+args[1]), 2, nil
		}
	}
	return out, 1, nil
}

func firstRune(s string) string {
	for i := range s {
		if i > 0 {
			return s[:i]
		}
	}
	return s
}
