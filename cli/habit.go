package cli

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"shoal/cli/command"
	"shoal/internal/text/shellword"
)

// habit is a command line that works in a similar tool or in another group, and needs its arguments rearranged here.
type habit struct {
	// typed is a regular expression for the whole line, and meant is its replacement.
	typed, meant string
}

const (
	operand  = `([^- ]\S*)`
	revision = `(\d+)`
)

//nolint:gochecknoglobals // immutable
var habits = []habit{
	{"app rollback --to[ =]" + revision + " " + operand, "app rollback $2 $1"},
	{"app rollback " + operand + " --to[ =]" + revision, "app rollback $1 $2"},
	{"((?:stack |service )?rollback) " + operand + " " + revision, "$1 --to $3 $2"},
	{"backup (?:ls|list) " + operand, "volume backups $1"},
	{"volume backup (?:ls|list) " + operand, "volume backups $1"},
	{"cluster add (.+)", "node add $1"},
	{"git status(?: .*)?", "git ls"},
	{"job (?:rm|remove|delete) " + operand, "service rm $1"},
	{"route (?:add|create) " + operand + ":" + revision + " " + operand, "service update --route-add $1:$2 $3"},
	{"route (?:add|create)(?: .*)?", "service update --route-add HOST:PORT SERVICE"},
	{"route (?:rm|remove|delete)(?: .*)?", "service update --route-rm HOST SERVICE"},
	{"service stop " + operand, "service scale $1=0"},
}

// withHabit adds the command that was meant to the error about a command line. It keeps the global flags,
// so that the suggestion reaches the same cluster.
func withHabit(root *command.Command, args []string, err error) error {
	usage, isExit := errors.AsType[*command.ExitError](err)
	if !isExit || !strings.HasSuffix(usage.See, " --help") {
		return err
	}
	quoted := make([]string, len(args))
	for i, arg := range args {
		quoted[i] = shellword.Quote(arg)
	}
	global := countGlobalArgs(root, args)
	line := strings.Join(quoted[global:], " ")
	for _, h := range habits {
		typed := regexp.MustCompile("^" + h.typed + "$")
		if typed.MatchString(line) {
			meant := slices.Concat([]string{root.Name}, quoted[:global], []string{typed.ReplaceAllString(line, h.meant)})
			message, _, _ := strings.Cut(usage.Err.Error(), "\n") // without other suggestions
			return &command.ExitError{Code: usage.Code, See: usage.See, Err: fmt.Errorf("%s\nDid you mean '%s'?", message, strings.Join(meant, " "))}
		}
	}
	return err
}

// countGlobalArgs returns how many arguments precede the command.
func countGlobalArgs(root *command.Command, args []string) (count int) {
	for count < len(args) && command.IsFlag(args[count]) {
		typed := args[count]
		takesNext := slices.ContainsFunc(root.Flags.List, func(f *command.Flag) bool {
			return !f.Boolean && (typed == "--"+f.Name || typed == "-"+f.Short)
		})
		count++
		if takesNext {
			count++
		}
	}
	return min(count, len(args))
}
