package stack

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
	"shoal/internal/apierr"
)

func (d *deployFlags) addRehearsalFlags() {
	d.Toggle(&d.rehearse, "rehearse", "First test the deploy on a clone with the stack's data; with --dry-run, only test it")
	d.Find("rehearse").Def("x-rehearse")
	d.Toggle(&d.allowsIncompatible, "allow-incompatible", "Pass a rehearsal although the old version fails on the migrated data")
}

func (d *deployFlags) addRehearsal(request *stackspec.Deploy) {
	request.AllowIncompatible = d.allowsIncompatible
	if d.Flags != nil && d.Changed("rehearse") {
		request.Rehearse = &d.rehearse
	}
}

// checkRehearses refuses a cluster that cannot rehearse, unless the user has declined the rehearsal. It then gets no such fields.
func (d *deployFlags) checkRehearses(ctx context.Context, api *client.Client, name string, request *stackspec.Deploy) error {
	if d.stored != nil || request.Rehearse == nil && !request.Spec.Rehearse {
		return nil
	}
	var probe deployFlags
	if err := probe.readStored(ctx, api, name); err != nil || probe.stored != nil {
		return err
	}
	isWanted := !request.Plan
	if request.Rehearse != nil {
		isWanted = *request.Rehearse
	}
	if isWanted {
		return errors.New(`this cluster cannot rehearse yet: upgrade it and run "shoal cluster finalize", or pass --rehearse=false`)
	}
	request.Rehearse = nil
	request.Spec.Rehearse = false
	return nil
}

// finishRehearsed follows the rehearsal that has started in place of a deploy, and then the deploy.
func finishRehearsed(ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, request stackspec.Deploy, plan stackspec.Plan) error {
	r := &result{Plan: plan, Endpoints: []endpoint{}, mayHavePorts: slices.ContainsFunc(request.Spec.Services, publishes)}
	s.Report(r)
	if d.wait.Detach {
		fmt.Fprintf(s.Out, "Rehearsing the deploy of stack %s in background; see 'shoal history %[1]s'\n", plan.Stack)
		return nil
	}
	rehearsal, err := followRehearsal(ctx, s, api, d.wait.Quiet, plan)
	r.Rehearsed = &rehearsal
	if err == nil {
		err = explainResult(rehearsal, request)
	}
	if err != nil {
		r.Error = err.Error()
		return err
	}
	if request.Plan {
		fmt.Fprintf(s.Out, "The rehearsal has passed, and stack %s is unchanged\n", plan.Stack)
		return nil
	}
	fmt.Fprintln(s.Out, "Deploying", plan.Stack)
	r.Revision = rehearsal.Revision
	return finish(ctx, s, api, d.wait, plan.Stack, r, time.Now())
}

// followRehearsal prints the steps, and returns the result. An interrupt cancels it.
func followRehearsal(ctx context.Context, s *command.Shell, api *client.Client, isQuiet bool, plan stackspec.Plan) (r stackspec.Rehearsal, _ error) {
	look := func(ctx context.Context) (progress.Outcome, error) {
		all, err := api.ListRehearsals(ctx, plan.Stack)
		if err != nil {
			return progress.Outcome{}, err
		}
		i := slices.IndexFunc(all, func(r stackspec.Rehearsal) bool { return r.ID == plan.Rehearsal })
		if i < 0 {
			return progress.Outcome{}, apierr.NotFound("rehearsal", plan.Rehearsal)
		}
		printNews(s, isQuiet, r, all[i])
		r = all[i]
		return progress.Outcome{Done: !r.EndedAt.IsZero()}, nil
	}
	cancel := func(format.Frame) error { return cancelRehearsal(ctx, s, api, plan) }
	if err := progress.Watch(ctx, 0, format.Silent{}, look, cancel); err != nil {
		return r, err
	}
	if r.Logs != nil && r.Logs.Text != "" {
		format.WriteLastLogs(s.Err, r.Logs.TaskID, r.Logs.Service, r.Logs.Text)
	}
	return r, nil
}

// explainResult returns nil for a rehearsal that has passed.
func explainResult(r stackspec.Rehearsal, request stackspec.Deploy) error {
	switch r.Result {
	case stackspec.RehearsalPassed:
		return nil
	case stackspec.RehearsalCancelled:
		return fmt.Errorf("%s; stack %s is unchanged", r.Summary(), r.Stack)
	case stackspec.RehearsalFailed, stackspec.RehearsalInconclusive:
	}
	clone := "shoal clone"
	isMask := func(s stackspec.Service) bool { return s.Labels[stackspec.ProfileLabel] == stackspec.ProfileClone }
	if slices.ContainsFunc(request.Spec.AllServices(), isMask) {
		clone += " --skip-jobs"
	}
	next := "  shoal deploy --atomic=false " + r.Stack + "-test"
	if request.FromStoredFiles {
		next = "and repeat the change on " + r.Stack + "-test"
	}
	return fmt.Errorf("%s\nStack %s is unchanged; --rehearse=false deploys without the test. To debug on such a clone, run:\n  %s %[2]s %[2]s-test\n%[4]s",
		r.Summary(), r.Stack, clone, next)
}

// printNews prints the steps that were completed between two states of a rehearsal. A new leader starts them again.
func printNews(s *command.Shell, isQuiet bool, before, now stackspec.Rehearsal) {
	for i, step := range now.Steps {
		if i >= len(before.Steps) || before.Steps[i] != step {
			fmt.Fprintln(s.Out, step)
		}
	}
	if !isQuiet && now.Activity != "" && now.Activity != before.Activity {
		fmt.Fprintln(s.Err, now.Activity+"...")
	}
}

func cancelRehearsal(ctx context.Context, s *command.Shell, api *client.Client, plan stackspec.Plan) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), progress.PollPatience)
	defer cancel()
	if err := api.CancelRehearsal(ctx, plan.Stack, plan.Rehearsal); err != nil {
		return &command.ExitError{Code: command.CodeInterrupted, Err: fmt.Errorf("the rehearsal was not cancelled: %w; see 'shoal history %s'", err, plan.Stack)}
	}
	fmt.Fprintf(s.Err, "The rehearsal is cancelled, and stack %s is unchanged.\n", plan.Stack)
	return &command.ExitError{Code: command.CodeInterrupted}
}
