package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/appspec"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/command/stack"
	"shoal/cli/format"
	"shoal/cli/progress"
	"shoal/core/specdiff"
)

// outagePatience is how long a command waits for a daemon that restarts or has no leader.
const outagePatience = 2 * time.Minute

// operation is a request that the managers carry out.
type operation struct {
	appspec.Result
	release *release
	flags   *operationFlags
	mask    specdiff.Masker

	lastResponse time.Time
	frame        format.Frame
	prompt       *progress.Prompt
}

// start sends a request. It repeats it during an outage; the request ID makes that safe.
func (o *operation) start(ctx context.Context, send func(context.Context) (appspec.Result, error)) (err error) {
	o.Result, err = client.RetryOutage(ctx, progress.PollPatience, send)
	switch {
	case err == nil:
		if o.Plan != nil {
			o.release.warn(o.mask, o.Plan.Warnings)
		}
		o.release.warn(o.mask, o.Warnings)
		return nil
	case o.flags.options.Plan:
	case ctx.Err() != nil || client.IsOutage(err):
		fmt.Fprintf(o.release.shell.Err, "The managers did not confirm the request. Run 'shoal app status %s' to check whether the operation started.\n", o.release.Name)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return o.mask.Error(err)
}

// wait shows the operation's progress until it ends. It fails unless the operation succeeded.
func (o *operation) wait(ctx context.Context) error {
	s, name := o.release.shell, o.release.Name
	o.lastResponse = time.Now()
	display := progress.Display(s, o.flags.quiet || o.flags.output.structured())
	o.prompt = progress.NewPrompt(s, display, "stack", name)
	err := progress.Watch(ctx, 0, display, o.poll, func(format.Frame) error {
		fmt.Fprintf(s.Err, "The %s continues in the background. Run 'shoal app status %s' to check it, or 'shoal app cancel %[2]s' to stop it.\n", o.Operation.Type, name)
		return &command.ExitError{Code: command.CodeInterrupted}
	})
	if err == nil && o.Operation.Type != appspec.OpUninstall {
		o.printHookLogs()
		progress.WarnOfStack(ctx, s, o.release.api, name)
	}
	if err != nil || o.Operation.Error == "" {
		return err
	}
	return o.failure()
}

func (o *operation) poll(ctx context.Context) (progress.Outcome, error) {
	now, err := o.release.api.InspectRelease(ctx, o.release.Name)
	switch {
	case errdefs.IsNotFound(err) && o.Operation.Type == appspec.OpUninstall: // only a successful one deletes the release
		for i := range o.Operation.Steps {
			o.Operation.Steps[i].State = appspec.StepSucceeded
		}
		return progress.Outcome{Frame: o.progressFrame(ctx), Done: true}, nil
	case errdefs.IsNotFound(err):
		return progress.Outcome{Err: fmt.Errorf("release %s was removed during the %s", o.release.Name, o.Operation.Type)}, nil
	case err != nil && client.IsOutage(err) && time.Since(o.lastResponse) < outagePatience:
		o.frame.Footer = "waiting for a manager to respond"
		return progress.Outcome{Frame: o.frame}, nil
	case err != nil && (client.IsOutage(err) || time.Since(o.lastResponse) > progress.PollPatience):
		return progress.Outcome{Err: o.unknownResult(o.mask.Text(err.Error()))}, nil
	case err != nil:
		return progress.Outcome{}, nil
	}
	o.lastResponse = time.Now()
	if now.Operation.ID != o.Operation.ID {
		return o.replacedBy(now), nil
	}
	o.release.Release, o.Operation = now, now.Operation
	o.frame = o.progressFrame(ctx)
	return progress.Outcome{Frame: o.frame, Done: o.Operation.Done()}, nil
}

// replacedBy decides the result from the history if another operation started between two polls.
func (o *operation) replacedBy(now appspec.Release) progress.Outcome {
	if now.Operation.ID == o.release.Operation.ID {
		return progress.Outcome{} // a manager that has not applied the request yet
	}
	o.release.Release = now
	rev, err := o.release.revision(o.Operation.Revision)
	switch {
	case err != nil || o.Operation.Type == appspec.OpTest || o.Operation.Type == appspec.OpUninstall:
	case rev.Status == appspec.Deployed || rev.Status == appspec.Superseded:
		return progress.Outcome{Done: true}
	case rev.Status == appspec.Failed:
		return progress.Outcome{Err: fmt.Errorf("%s of release %s failed: %s; see 'shoal app history %[2]s'", o.Operation.Type, now.Name, o.mask.Text(rev.Description))}
	}
	return progress.Outcome{Err: o.unknownResult("another operation has started since")}
}

func (o *operation) unknownResult(reason string) error {
	return fmt.Errorf("the result of the %s is unknown: %s; see 'shoal app status %s'", o.Operation.Type, reason, o.release.Name)
}

// progressFrame has a line for each step that has started, and the services that it waits for.
func (o *operation) progressFrame(ctx context.Context) format.Frame {
	op := o.Operation
	f := format.Frame{Header: fmt.Sprintf("release %s: %s (revision %d)", o.release.Name, op.Type, op.Revision)}
	for i, step := range op.Steps {
		bar := format.Bar{Name: format.StepTitle(op, i), Text: string(step.State)}
		switch step.State {
		case appspec.StepPending:
			continue
		case appspec.StepRunning, appspec.StepCollecting, appspec.StepStopping:
			bar.Text = string(appspec.StepRunning)
		case appspec.StepSucceeded, appspec.StepFailed:
		}
		f.Bars = append(f.Bars, bar)
		if step.State == appspec.StepRunning && (step.Type == appspec.StepDeploy || step.Type == appspec.StepWait || step.Type == appspec.StepHook) {
			f.Bars = append(f.Bars, o.serviceBars(ctx, step)...)
		}
	}
	return f
}

func (o *operation) serviceBars(ctx context.Context, step appspec.Step) []format.Bar {
	services, bars, _ := stack.Progress(ctx, o.release.shell, o.release.Name, o.mask) // the steps suffice if this fails
	o.prompt.Update(services...)
	if step.Type == appspec.StepHook {
		bars = slices.DeleteFunc(bars, func(b format.Bar) bool { return b.Name != step.Hook && !strings.HasPrefix(b.Name, step.Hook+".") })
	}
	for i := range bars {
		bars[i].Name = "   " + bars[i].Name
	}
	return bars
}

// printHookLogs prints the logs of successful hooks. Apart from tests, their steps have logs only if [appspec.Hook.PrintsLogs].
func (o *operation) printHookLogs() {
	for _, step := range o.Operation.Steps {
		isSuccessfulHook := step.Type == appspec.StepHook && step.State == appspec.StepSucceeded
		if isSuccessfulHook && step.Event != appspec.OnTest && step.Logs != "" {
			step.Logs = o.mask.Text(step.Logs)
			format.WriteHookLogs(o.release.shell.Err, step)
		}
	}
}

// failure prints the logs of failed hooks, and returns what failed and how to continue.
func (o *operation) failure() error {
	op, name := o.Operation, o.release.Name
	for _, hook := range failedHooks(op) {
		format.WriteHookLogs(o.release.shell.Err, hook)
	}
	lines := []string{fmt.Sprintf("%s of release %s failed: %s", op.Type, name, o.mask.Text(op.Error)), recoveryHint(o.release.Release)}
	code := 1
	if op.TimedOut {
		code = command.CodeTimeout
	}
	return &command.ExitError{Code: code, Err: errors.New(strings.Join(lines, "\n"))}
}

// recoveryHint returns what state a failed operation left, and how to continue from it.
func recoveryHint(r appspec.Release) string {
	op := r.Operation
	deployed, isDeployed := r.Deployed()
	var last appspec.Step
	if len(op.Steps) > 0 {
		last = op.Steps[len(op.Steps)-1]
	}
	switch {
	case op.Type == appspec.OpTest:
		return ""
	case op.Type == appspec.OpUninstall && r.Latest().Status == appspec.Uninstalled:
		return "The release was uninstalled all the same. Its volumes are kept."
	case op.Type == appspec.OpUninstall:
		return fmt.Sprintf("The release is still installed. Run 'shoal app uninstall --no-hooks %s' to skip the hooks.", r.Name)
	case op.RolledBack && isDeployed:
		return fmt.Sprintf("The release was rolled back to revision %d, which is now revision %d.", deployed.RollbackTo, deployed.Number)
	case op.RolledBack && last.Type != appspec.StepRemove:
		return fmt.Sprintf("Stack %s was rolled back and has not been adopted.", r.Name)
	case op.RolledBack:
		return "The install was undone; volumes are kept. --atomic=false keeps the services for debugging."
	case last.Event == appspec.PreRollback || last.Event == appspec.PostRollback:
		return fmt.Sprintf("A rollback hook failed. Run 'shoal app rollback %s %d --no-hooks' to roll back without the hooks.", r.Name, r.Latest().RollbackTo)
	case op.Type == appspec.OpRollback, r.Latest().RollbackTo != 0:
		return fmt.Sprintf("See 'shoal app status %s' and 'shoal app history %[1]s'.", r.Name)
	case isDeployed:
		return fmt.Sprintf("The release was not rolled back. Run 'shoal app rollback %s %d' to return to the last deployed revision.", r.Name, deployed.Number)
	default:
		return fmt.Sprintf("The failed install was left in place. Install again, or remove it with 'shoal app uninstall %s'.", r.Name)
	}
}

// failedHooks returns the failed hooks, and the failed deploys that have logs.
func failedHooks(op appspec.Operation) []appspec.Step {
	return slices.DeleteFunc(slices.Clone(op.Steps), func(s appspec.Step) bool {
		return s.State != appspec.StepFailed || s.Type != appspec.StepHook && s.Logs == ""
	})
}

// finish waits for an operation that deploys a revision, and prints the status.
func (o *operation) finish(ctx context.Context, hideNotes bool) error {
	s := o.release.shell
	if o.flags.detach {
		return o.printStarted()
	}
	failure := o.wait(ctx)
	awaitsClaims := o.Plan != nil && o.flags.request().Wait != appspec.WaitNever
	if failure == nil && awaitsClaims {
		failure = progress.AwaitResizes(ctx, s, o.release.api, *o.Plan, o.flags.options.Timeout)
	}
	if failure != nil && (!o.flags.output.structured() || !o.Operation.Done()) {
		return failure
	}
	if failure == nil {
		_, warnings := progress.CheckServed(ctx, o.release.api, o.release.Name)
		s.Warn(warnings)
	}
	status, err := o.release.status(ctx, o.Operation.Revision)
	switch {
	case err != nil && failure != nil:
		return failure
	case err != nil:
		fmt.Fprintf(s.Err, "The %s succeeded, but the status is unavailable: %v\n", o.Operation.Type, o.mask.Error(err))
		return nil
	case failure != nil:
		status.Operation = &o.Operation // it says whether the rollback succeeded
	}
	if hideNotes {
		status.Notes = ""
	}
	return cmp.Or(failure, printStatus(s, o.flags.output, status))
}

func (o *operation) printStarted() error {
	return printObject(o.release.shell, o.flags.output, o.Operation, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "The %s of release %s has started (revision %d). Run 'shoal app status %[2]s' to check it.\n", o.Operation.Type, o.release.Name, o.Operation.Revision)
		return err
	})
}

// dryRunReport is what --dry-run prints.
type dryRunReport struct {
	Name       string
	Operation  appspec.OperationType
	Revision   uint64
	RollbackTo uint64            `json:",omitempty"`
	Changes    []specdiff.Change `json:",omitempty"`
	Steps      []string
	Volumes    []string `json:",omitempty"`
}

// printDryRun prints the plan of an operation that replaces one content with another.
func (o *operation) printDryRun(from, to appspec.Content) error {
	report := dryRunReport{Name: o.release.Name, Operation: o.Operation.Type, Revision: o.Operation.Revision, RollbackTo: o.RollbackTo, Changes: o.changes(from, to), Volumes: o.Volumes}
	for i := range o.Operation.Steps {
		report.Steps = append(report.Steps, format.StepTitle(o.Operation, i))
	}
	return printObject(o.release.shell, o.flags.output, report, func(w io.Writer) error {
		fmt.Fprintf(w, "Dry run: %s of release %s (revision %d)\n", report.Operation, report.Name, report.Revision)
		if report.RollbackTo != 0 {
			fmt.Fprintf(w, "Deploys revision %d again.\n", report.RollbackTo)
		}
		if o.Plan != nil {
			format.WriteChanges(w, "Changes", report.Changes)
		}
		fmt.Fprintf(w, "Steps:\n  %s\n", strings.Join(report.Steps, "\n  "))
		if len(report.Volumes) > 0 {
			verb := map[appspec.OperationType]string{appspec.OpRollback: "restore", appspec.OpUninstall: "keep"}[report.Operation]
			fmt.Fprintf(w, "Volumes to %s: %s\n", verb, strings.Join(report.Volumes, ", "))
		}
		return nil
	})
}

func (o *operation) changes(from, to appspec.Content) []specdiff.Change {
	if o.Plan == nil {
		return nil
	}
	return o.mask.Planned(*o.Plan, from, to)
}
