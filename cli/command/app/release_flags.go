package app

import (
	"cmp"
	"errors"
	"io"
	"strconv"
	"time"

	"shoal/api/appspec"
	"shoal/cli/command"
	"shoal/cli/command/service"
	"shoal/cli/format"
)

const operationExitCodes = "\n\nExit codes: 0 succeeded, 1 rejected, failed or rolled back, 124 timed out, 125 bad flag, 130 interrupted (the operation continues)."

// operationFlags are common to the commands that start an operation.
type operationFlags struct {
	options       appspec.Options
	historyMax    int64
	detach, quiet bool
	wait          string
	output        releaseOutput
}

func (o *operationFlags) add(f *command.Flags) {
	o.historyMax = appspec.DefaultHistoryMax
	f.Add(&command.Span{P: &o.options.Timeout, Least: time.Second}, "duration", "timeout", "Time limit for each hook, and for the services to converge").
		Def(appspec.DefaultTimeout.String())
	f.Toggle(&o.detach, "detach,d", "Exit immediately; the managers complete the operation")
	f.Toggle(&o.quiet, "quiet,q", "Suppress progress output")
}

// addChange adds the flags of an operation that changes a release.
func (o *operationFlags) addChange(f *command.Flags) {
	o.add(f)
	f.Add((*dryRunValue)(&o.options.Plan), "", "dry-run", "Print the plan and the steps without changing anything").Boolean = true
	f.Toggle(&o.options.NoHooks, "no-hooks", "Do not run hooks")
	f.Text(&o.options.Description, "description", "Description of the revision in the history")
	f.Text(&o.options.Description, "message,m", "Alias for --description")
	wait := f.Choice(&o.wait, "wait", "Wait for the services before the post- hooks; with false or hookOnly, do not wait for them to converge",
		"true", "false", "watcher", "hookOnly", "legacy")
	wait.Boolean, wait.Words = true, nil
}

func (o *operationFlags) addHistoryMax(f *command.Flags) {
	f.Add(&command.Integer{P: &o.historyMax, Max: appspec.MaxHistory}, "int", "history-max", "Number of revisions to keep; 0 keeps the maximum of "+strconv.Itoa(appspec.MaxHistory)).
		Def(strconv.Itoa(appspec.DefaultHistoryMax))
}

func (o *operationFlags) request() appspec.Options {
	options := o.options
	options.HistoryMax = cmp.Or(int(o.historyMax), appspec.MaxHistory)
	if o.wait == "false" || o.wait == "hookOnly" {
		options.Wait = appspec.WaitNever
	}
	return options
}

// dryRunValue accepts Helm's strategies. Every dry run is planned by the managers.
type dryRunValue bool

func (d *dryRunValue) Set(s string) error {
	switch s {
	case "true", "client", "server":
		*d = true
	case "false", "none":
		*d = false
	default:
		return errors.New(`must be "client", "server" or "none"`)
	}
	return nil
}

func (d *dryRunValue) String() string { return strconv.FormatBool(bool(*d)) }

// revisionsValue collects revision numbers.
type revisionsValue []uint64

func (r *revisionsValue) Set(s string) error {
	numbers, err := service.RevisionNumbers([]string{s})
	if err != nil {
		return errors.New("must be a positive integer")
	}
	*r = append(*r, numbers...)
	return nil
}

func (r *revisionsValue) String() string { return "" }

// last returns the last number given, or 0.
func (r *revisionsValue) last() uint64 {
	if len(*r) == 0 {
		return 0
	}
	return (*r)[len(*r)-1]
}

// releaseOutput is Helm's --output and shoal's --format, which takes precedence.
type releaseOutput struct{ output, template string }

func (o *releaseOutput) add(f *command.Flags) {
	f.Choice(&o.output, "output,o", "Output format", "table", "json", "yaml")
	f.AddFormat(&o.template)
}

// structured reports whether the output is for programs, so that nothing else may go to it.
func (o *releaseOutput) structured() bool {
	chosen := cmp.Or(o.template, o.output)
	return chosen != "" && chosen != "table"
}

// printObject prints v in the chosen format, or calls text.
func printObject[T any](s *command.Shell, o releaseOutput, v T, text func(io.Writer) error) error {
	switch {
	case !o.structured():
		return text(s.Out)
	case o.template != "":
		return format.Write(s.Out, format.Table{}, o.template, false, []T{v})
	case o.output == "yaml":
		return format.WriteYAML(s.Out, v)
	default:
		return s.PrintJSON(v)
	}
}

// addHelmFlag accepts a switch of Helm that changes nothing here.
func addHelmFlag(f *command.Flags, name, reason string) {
	f.Toggle(new(bool), name, "Accepted for Helm compatibility; "+reason)
}

func addWaitForJobsFlag(f *command.Flags) {
	addHelmFlag(f, "wait-for-jobs", "waiting always includes jobs")
}

func addCreateNamespaceFlag(f *command.Flags) {
	addHelmFlag(f, "create-namespace", "a release needs no namespace")
}

// refuseNamespace makes Helm's --namespace an error that explains itself, in the commands that take options.
func refuseNamespace(commands []*command.Command) []*command.Command {
	for _, c := range commands {
		if refuseNamespace(c.Commands); c.Flags != nil {
			c.Flags.Add(namespaceValue{}, "string", "namespace,n", "Not supported; release names are cluster-wide")
		}
	}
	return commands
}

type namespaceValue struct{}

func (namespaceValue) String() string { return "" }

func (namespaceValue) Set(string) error {
	return errors.New("release names are cluster-wide; remove the flag, and give each release its own name")
}
