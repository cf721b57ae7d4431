package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/stackspec"
	"shoal/cli/format"
)

// codeChanges is what plan and deploy --plan return when something would be done.
const codeChanges = 2

// deployFlags are those of stack deploy.
type deployFlags struct {
	*flags
	compose composeFlags
	images  imageFlags
	wait    waitFlags

	prune, plan, atomic bool
	format              string // of the plan
}

func (s *shell) stackDeploy() *command {
	d := &deployFlags{flags: &flags{}, atomic: true}
	d.compose.add(d.flags)
	d.images.add(d.flags)
	d.toggle(&d.prune, "prune", "Remove services that are no longer in the compose files")
	d.toggle(&d.plan, "plan", "Preview the changes (same as 'shoal stack plan')")
	d.toggle(&d.atomic, "atomic", "Roll back the whole stack if a service does not converge")
	d.find("atomic").def("true")
	d.toggle(&d.wait.detach, "detach,d", "Exit immediately instead of waiting for the services to converge")
	d.toggle(&d.wait.quiet, "quiet,q", "Suppress progress output")
	d.add(&span{p: &d.wait.timeout}, "duration", "wait-timeout", "Fail with exit code 124 if the services have not converged after this duration").def("0 = no timeout")
	return &command{
		name: "deploy", aliases: []string{"up"}, operands: "[OPTIONS] STACK", short: "Deploy a new stack or update an existing stack",
		long: "Applies the compose files as one change and waits until all services have converged. Unchanged services are not restarted.\n" +
			"If a service fails, the whole stack is rolled back, unless --atomic=false is given.\n\n" +
			"Exit codes: 0 converged or no changes, 1 rejected or failed, 124 timed out, 125 bad flag, 130 interrupted (the deployment continues).\n" +
			"With --plan: 0 no changes, 2 changes, 1 rejected.",
		flags: d.flags, min: 1, max: 1, completes: "stack",
		run: func(ctx context.Context, args []string) error { return s.runStackDeploy(ctx, d, args[0]) },
	}
}

func (s *shell) stackPlan() *command {
	d := &deployFlags{flags: &flags{}, plan: true}
	d.compose.add(d.flags)
	d.images.add(d.flags)
	d.toggle(&d.prune, "prune", "Include the removal of services that are no longer in the compose files")
	d.add((*templateValue)(&d.format), "string", "format", "Print with TEMPLATE (Go template) or \"json\"")
	return &command{
		name: "plan", operands: "[OPTIONS] STACK", short: "Preview the changes that a deployment would make",
		long: "Lists each service, network, secret and config to be created, updated, recreated or removed,\n" +
			"the changed fields, and the nodes chosen for new tasks. Values that look like secrets are redacted.\n\n" +
			"Exit codes: 0 no changes, 2 changes, 1 rejected, 125 bad flag.",
		flags: d.flags, min: 1, max: 1, completes: "stack",
		run: func(ctx context.Context, args []string) error { return s.runStackDeploy(ctx, d, args[0]) },
	}
}

func (s *shell) runStackDeploy(ctx context.Context, d *deployFlags, name string) error {
	if err := checkStack(name); err != nil {
		return err
	}
	spec, err := s.readStack(ctx, d, name)
	if err != nil {
		return err
	}
	return s.deploy(ctx, d, name, *spec)
}

// deploy has the managers make the stack what spec says, or show the plan.
func (s *shell) deploy(ctx context.Context, d *deployFlags, name string, spec stackspec.Spec) error {
	began := time.Now()
	plan, err := s.postDeploy(ctx, d, name, spec)
	if err != nil {
		return err
	}
	if d.plan {
		return s.showPlan(plan, d.format)
	}
	if !plan.Changed {
		return s.unchanged(ctx, d.wait, name)
	}
	if !format.Touches(plan) {
		fmt.Fprintf(s.out, "stack %s: no changes; revision history is now enabled\n", name)
	}
	format.WriteDone(s.out, plan)
	return s.waitStack(ctx, d.wait, name, plan.Revision, began)
}

func (s *shell) postDeploy(ctx context.Context, d *deployFlags, name string, spec stackspec.Spec) (plan stackspec.Plan, err error) {
	err = s.postJSON(ctx, stackPath(name, ""), stackspec.Deploy{
		Spec: spec, Plan: d.plan, Prune: d.prune, Atomic: d.atomic, Timeout: d.wait.timeout,
	}, &plan)
	if ctx.Err() != nil && !d.plan {
		fmt.Fprintf(s.err, "Interrupted before the manager responded. Run 'shoal stack history %s' to check whether the stack was deployed.\n", name)
	}
	s.warn(plan.Warnings)
	return plan, err
}

func (s *shell) showPlan(plan stackspec.Plan, form string) error {
	var err error
	if form == "" {
		err = format.WritePlan(s.out, plan)
	} else {
		err = format.Write(s.out, format.Table{}, form, false, []stackspec.Plan{format.VeilPlan(plan)})
	}
	if err == nil && format.Touches(plan) {
		return &exitError{code: codeChanges}
	}
	return err
}

// unchanged answers a deploy that changes nothing: what an earlier one began may
// still be under way.
func (s *shell) unchanged(ctx context.Context, w waitFlags, name string) error {
	fmt.Fprintf(s.out, "stack %s: no changes\n", name)
	if w.detach {
		return nil
	}
	var now stackspec.Stack
	if err := s.getJSON(ctx, stackPath(name, ""), &now); err != nil {
		return err
	}
	if now.Phase != stackspec.Deploying && now.Phase != stackspec.RollingBack {
		return unconverged(now)
	}
	return s.waitStack(ctx, w, name, now.Revision, time.Now())
}

// unconverged is an error if a service of the stack is not as it should be.
func unconverged(now stackspec.Stack) error {
	for _, p := range now.Services {
		if !p.Converged {
			return fmt.Errorf("service %s has not converged%s; see 'shoal why %s'", p.Name, because(p.Message), p.Name)
		}
	}
	return nil
}

func because(message string) string {
	if message == "" {
		return ""
	}
	return ": " + message
}

// waitStack follows a deploy until it has come to its end.
func (s *shell) waitStack(ctx context.Context, w waitFlags, name string, revision uint64, began time.Time) error {
	if w.detach {
		return nil
	}
	p := stackProgress{name: name, revision: revision, timeout: w.timeout, began: began, asked: w.rollback}
	err := watch(ctx, 0, s.progress(w.quiet), func(ctx context.Context) (outcome, error) {
		got, err := s.lookAtStack(ctx, name)
		if err != nil {
			return outcome{}, err
		}
		return p.step(got, time.Now()), nil
	}, func(format.Frame) error {
		fmt.Fprintf(s.err, "The deploy continues in background.\n"+
			"Use `shoal stack ps %[1]s` to check progress, `shoal stack ls` to see the result, `shoal stack rollback %[1]s` to roll back.\n", name)
		return &exitError{code: codeInterrupted}
	})
	if errdefs.IsNotFound(err) {
		return fmt.Errorf("stack %s no longer exists%s", name, because(cmp.Or(p.message, "it was removed by another client")))
	}
	return err
}
