package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"shoal/api/appspec"
	"shoal/cli/command"
	"shoal/cli/command/service"
	"shoal/cli/command/stack"
	"shoal/cli/format"
	"shoal/core/specdiff"
)

// releaseDiff is what diff prints.
type releaseDiff struct {
	Name string
	// From and To are revisions. To is 0 when only the running stack is compared.
	From uint64
	To   uint64 `json:",omitempty"`
	// Drift are the changes made by hand, from revision From to the running stack.
	Drift   []specdiff.Change `json:",omitzero"`
	Changes []specdiff.Change `json:",omitzero"`

	changesTitle string
}

func (d releaseDiff) write(w io.Writer) error {
	if d.Drift != nil {
		format.WriteChanges(w, fmt.Sprintf("Changes made by hand since revision %d (deployed -> live)", d.From), d.Drift)
	}
	if d.Changes != nil {
		format.WriteChanges(w, d.changesTitle, d.Changes)
	}
	return nil
}

type diffFlags struct {
	chart     revisionFlags
	revisions revisionsValue
	output    releaseOutput
	exitCode  bool

	showsValues bool
}

func diffCommand(s *command.Shell) *command.Command {
	d, f := &diffFlags{}, &command.Flags{}
	d.chart.add(f)
	d.chart.addReuse(f)
	chartFlags := slices.Clone(f.List)
	d.output.add(f)
	f.Add(&d.revisions, "uint", "revision", "Compare this revision with the latest; give it twice to compare two revisions")
	service.AddShowValues(f, &d.showsValues)
	f.Toggle(&d.exitCode, "exit-code", "Exit with code 2 if there are differences")
	return &command.Command{
		Name: "diff", Operands: "[OPTIONS] NAME [CHART]", Short: "Show changes made by hand, by an upgrade, or between revisions",
		Long: "Without CHART, compares the deployed revision with the running stack. With CHART, also shows what 'shoal app upgrade'\n" +
			"would change with the same flags. Sensitive values are hidden, and the data of secrets is never printed.\n\n" +
			"Exit codes: 0 compared, 1 failed, 2 differences (with --exit-code), 125 bad flag.",
		Flags: f, Min: 1, Max: 2, Completes: "release",
		Run: func(ctx context.Context, args []string) error {
			if i := slices.IndexFunc(chartFlags, func(f *command.Flag) bool { return f.Changed }); i >= 0 && len(args) == 1 {
				return &command.ExitError{Code: command.CodeFlag, Err: fmt.Errorf("--%s requires a chart: shoal app diff %s CHART", chartFlags[i].Name, args[0])}
			}
			return d.run(ctx, s, args)
		},
	}
}

func (d *diffFlags) run(ctx context.Context, s *command.Shell, args []string) error {
	switch last := strconv.FormatUint(d.revisions.last(), 10); {
	case len(d.revisions) > 2:
		return command.BadFlag("revision", last, "at most two revisions can be compared")
	case len(d.revisions) > 0 && len(args) > 1:
		return command.BadFlag("revision", last, "cannot be combined with a chart")
	}
	r, err := openRelease(ctx, s, args[0])
	if err != nil {
		return err
	}
	r.showsValues = d.showsValues
	var diff releaseDiff
	switch _, deployed := r.Deployed(); {
	case len(d.revisions) > 0:
		diff, err = r.diffRevisions(ctx, d.revisions[0], append(d.revisions, r.Latest().Number)[1])
	case !deployed:
		err = fmt.Errorf("release %s has no deployed revision to compare; use --revision, or 'shoal app install --dry-run'", r.Name)
	case len(args) > 1:
		diff, err = r.diffUpgrade(ctx, args[1], &d.chart)
	default:
		diff, err = r.diffLive(ctx)
	}
	if err == nil {
		err = printObject(s, d.output, diff, diff.write)
	}
	if err == nil && d.exitCode && len(diff.Drift)+len(diff.Changes) > 0 {
		return &command.ExitError{Code: stack.CodeChanges}
	}
	return err
}

func (r *release) diffRevisions(ctx context.Context, from, to uint64) (releaseDiff, error) {
	diff := releaseDiff{Name: r.Name, From: from, To: to, changesTitle: fmt.Sprintf("Changes from revision %d to revision %d", from, to)}
	a, err := r.content(ctx, from)
	if err != nil {
		return diff, err
	}
	b, err := r.content(ctx, to)
	if err != nil {
		return diff, err
	}
	mask := specdiff.NewMasker(a, b)
	mask.ShowsValues = r.showsValues
	diff.Changes = mask.Compare(a, b)
	return diff, nil
}

func (r *release) diffLive(ctx context.Context) (releaseDiff, error) {
	diff := releaseDiff{Name: r.Name}
	mask, err := r.masker(ctx)
	if err == nil {
		diff.Drift, diff.From, err = r.drift(ctx, mask)
	}
	return diff, err
}

func (r *release) diffUpgrade(ctx context.Context, ref string, flags *revisionFlags) (releaseDiff, error) {
	diff := releaseDiff{Name: r.Name, From: r.current().Number, To: r.NextRevision, changesTitle: "Changes that the upgrade would make (live -> new)"}
	next, err := r.render(ctx, ref, flags, true, true)
	if err != nil {
		return diff, err
	}
	if drift, revision, err := r.drift(ctx, next.mask); err != nil {
		fmt.Fprintln(r.shell.Err, "WARNING:", err)
	} else {
		diff.Drift, diff.From = drift, revision
	}
	next.request.Plan = true
	o := &operation{release: r, flags: &operationFlags{options: next.request.Options}, mask: next.mask}
	if err := o.start(ctx, func(ctx context.Context) (appspec.Result, error) {
		return r.api.DeployRelease(ctx, r.Name, next.request)
	}); err != nil {
		return diff, err
	}
	diff.Changes = o.changes(next.previous, next.request.Content)
	for i := range diff.Changes {
		diff.Changes[i].Nodes, diff.Changes[i].Pending = nil, ""
	}
	return diff, nil
}

// drift returns the changes made by hand, and the revision that they are relative to.
func (r *release) drift(ctx context.Context, mask specdiff.Masker) (changes []specdiff.Change, revision uint64, err error) {
	undo, err := r.api.ReleaseDrift(ctx, r.Name)
	if err == nil && len(undo.Warnings) > 0 { // an empty plan would claim that nothing differs
		err = errors.New(strings.Join(undo.Warnings, "; "))
	}
	if err != nil {
		return nil, 0, fmt.Errorf("cannot compare release %s with its stack: %w", r.Name, mask.Error(err))
	}
	return mask.Drift(undo), undo.Revision, nil
}

// warnOfDrift lists the changes made by hand that a new revision overwrites.
func (r *release) warnOfDrift(ctx context.Context, mask specdiff.Masker) {
	if !r.installed() || !r.Operation.Done() {
		return
	}
	switch changes, _, err := r.drift(ctx, mask); {
	case err != nil && ctx.Err() == nil:
		fmt.Fprintln(r.shell.Err, "WARNING:", err)
	case len(changes) > 0:
		format.WriteChanges(r.shell.Err, "WARNING: the new revision overwrites these changes made by hand (deployed -> live)", changes)
	}
}
