package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/command/service"
	"shoal/cli/compose"
	"shoal/cli/format"
	"shoal/cli/internal/gitsync/checkout"
	"shoal/cli/progress"
	"shoal/internal/apierr"
)

// CodeChanges is what plan and deploy --plan return when something would be done.
const CodeChanges = 2

const (
	dryRunUsage  = "Print the plan without changing anything"
	messageUsage = "Message to record in the history"

	secondWriterUsage = "Accept a new service with the image, command and writable volume of one that the files no longer define"
)

// deployFlags are those of stack deploy.
type deployFlags struct {
	*command.Flags
	compose composeFlags
	images  imageFlags
	wait    progress.WaitFlags

	prune, plan, atomic   bool
	resetReplicas, dryRun bool
	allowSecondWriter     bool
	pull                  bool
	message               string
	format                string // of the plan

	refusesService bool // as the name of a new stack

	source locator // nil unless the spec was read from files
	commit stackspec.Commit
}

// readCommit notes the commit of the files. It runs before images are built, which takes long enough to edit them.
func (d *deployFlags) readCommit(s *command.Shell, files []string) {
	if d.plan {
		return
	}
	commit, warnings := checkout.Commit(files...)
	d.commit = commit
	s.Warn(warnings)
}

// locator adds files and lines to a manager's warnings and errors.
type locator interface {
	Locate(message string) string
	LocateError(error) error
}

func stackDeploy(s *command.Shell) *command.Command {
	return deployCommand(s, &deployFlags{Flags: &command.Flags{}, atomic: true})
}

func deployCommand(s *command.Shell, d *deployFlags) *command.Command {
	d.compose.add(d.Flags)
	d.images.add(d.Flags)
	d.Toggle(&d.prune, "prune", "Remove services that are no longer in the compose files")
	d.Toggle(&d.allowSecondWriter, "allow-second-writer", secondWriterUsage)
	d.Toggle(&d.resetReplicas, "reset-replicas", "Apply the replica counts of the compose files to autoscaled services too")
	d.Toggle(&d.pull, "pull", "Build with the newest versions of the base images")
	d.Toggle(&d.plan, "plan", "Preview the changes (same as 'shoal stack plan')")
	d.Toggle(&d.dryRun, "dry-run", dryRunUsage)
	d.Text(&d.message, "message,m", messageUsage)
	d.Toggle(&d.atomic, "atomic", "Roll back the whole stack if a service does not converge")
	d.Find("atomic").Def("true")
	d.Toggle(&d.wait.Detach, "detach,d", "Exit immediately instead of waiting for the services to converge")
	d.Toggle(&d.wait.Quiet, "quiet,q", "Suppress progress output")
	d.Add(&command.Span{P: &d.wait.Timeout}, "duration", "wait-timeout", "Fail with exit code 124 if the services have not converged after this duration").Def("0 = no timeout")
	return &command.Command{
		Name: "deploy", Aliases: []string{"up"}, Operands: "[OPTIONS] [STACK]", Short: "Deploy a new stack or update an existing stack",
		Long: "Applies compose files, or Kubernetes manifests and directories of them, as one change and waits until all services have converged. Unchanged services are not restarted.\n" +
			"If a service fails, the whole stack is rolled back, unless --atomic=false is given.\n" +
			"STACK defaults to COMPOSE_PROJECT_NAME, and then to the name in the compose file.\n\n" +
			"Exit codes: 0 converged or no changes, 1 rejected or failed, 124 timed out, 125 bad flag, 130 interrupted (the deployment continues).\n" +
			"With --plan: 0 no changes, 2 changes, 1 rejected.",
		Flags: d.Flags, Max: 1, Completes: "stack", Reports: true,
		Run: withValidStack(func(ctx context.Context, args []string) error {
			return runStackDeploy(ctx, s, d, strings.Join(args, ""))
		}),
	}
}

func stackPlan(s *command.Shell) *command.Command {
	d := &deployFlags{Flags: &command.Flags{}, plan: true}
	d.compose.add(d.Flags)
	d.images.add(d.Flags)
	d.Toggle(&d.prune, "prune", "Include the removal of services that are no longer in the compose files")
	d.Toggle(&d.allowSecondWriter, "allow-second-writer", secondWriterUsage)
	d.Toggle(&d.resetReplicas, "reset-replicas", "Include resetting the replica counts of autoscaled services")
	d.Add((*command.TemplateValue)(&d.format), "string", "format", "Print with TEMPLATE (Go template) or \"json\"")
	return &command.Command{
		Name: "plan", Operands: "[OPTIONS] [STACK]", Short: "Preview the changes that a deployment would make",
		Long: "Lists each service, network, secret, config and claim to be created, updated, recreated or removed,\n" +
			"the changed fields, and the nodes chosen for new tasks. Values that look like secrets are redacted.\n\n" +
			"Exit codes: 0 no changes, 2 changes, 1 rejected, 125 bad flag.",
		Flags: d.Flags, Max: 1, Completes: "stack",
		Run: withValidStack(func(ctx context.Context, args []string) error {
			return runStackDeploy(ctx, s, d, strings.Join(args, ""))
		}),
	}
}

func runStackDeploy(ctx context.Context, s *command.Shell, d *deployFlags, name string) error {
	d.plan = d.plan || d.dryRun
	spec, err := readStack(ctx, s, d, name)
	if err != nil {
		return err
	}
	if project, ok := d.source.(*compose.Project); ok {
		name = project.Name
	}
	api, err := s.Connect()
	if err != nil {
		return err
	}
	return deployStack(ctx, s, api, d, name, *spec)
}

// deployStack has the managers make the stack what spec says, or show the plan.
func deployStack(ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, name string, spec stackspec.Spec) error {
	began := time.Now()
	plan, err := postDeploy(ctx, s, api, d, name, spec)
	if err != nil {
		return err
	}
	if d.plan {
		err = showPlan(ctx, s, plan, d.format)
		if err == nil && format.Touches(plan) && !d.dryRun {
			err = &command.ExitError{Code: CodeChanges}
		}
		return err
	}
	if plan.Changed && !format.Touches(plan) {
		fmt.Fprintf(s.Out, "stack %s: no changes; revision history is now enabled\n", name)
	}
	return finish(ctx, s, api, d.wait, name, plan, began)
}

// resend repeats a write while the cluster changes its leader. A manager must have responded before, or a wrong address is retried too.
func resend(ctx context.Context, write func(context.Context) (stackspec.Plan, error)) (stackspec.Plan, error) {
	return client.RetryOutage(ctx, progress.PollPatience, write)
}

func postDeploy(ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, name string, spec stackspec.Spec) (plan stackspec.Plan, err error) {
	request := stackspec.Deploy{Spec: spec, Plan: d.plan, Prune: d.prune, ResetReplicas: d.resetReplicas, Atomic: d.atomic, Timeout: d.wait.Timeout}
	request.Message = d.message
	request.Commit = d.commit
	request.AllowSecondWriter = d.allowSecondWriter
	send := func(ctx context.Context) (stackspec.Plan, error) { return api.DeployStack(ctx, name, request) }
	plan, err = resend(ctx, send)
	// An older manager names one unknown field at a time; services come first.
	if apierr.UnknownField(err) == "Binds" {
		var warnings []string
		request.Spec, warnings = request.Spec.PlainBinds()
		s.Warn(warnings)
		plan, err = resend(ctx, send)
	}
	if apierr.UnknownField(err) == "ExternalVolumes" { // a manager that does not track volumes cannot check them
		request.Spec.ExternalVolumes = nil
		plan, err = resend(ctx, send)
	}
	if apierr.UnknownField(err) == "AllowSecondWriter" { // such a manager always allows it
		request.AllowSecondWriter = false
		plan, err = resend(ctx, send)
	}
	if apierr.UnknownField(err) == "Commit" { // such a manager records none
		request.Commit = stackspec.Commit{}
		plan, err = resend(ctx, send)
	}
	err = withUpgradeAdvice(err)
	if ctx.Err() != nil && !d.plan {
		fmt.Fprintf(s.Err, "Interrupted before the manager responded. Run 'shoal stack history %s' to check whether the stack was deployed.\n", name)
	}
	if d.source != nil {
		err = d.source.LocateError(err)
		for i, warning := range plan.Warnings {
			plan.Warnings[i] = d.source.Locate(warning)
		}
	}
	s.Warn(plan.Warnings)
	return plan, err
}

// Located adds the places in the user's files to a manager's error. Both may be nil.
//
// Deprecated: use the LocateError method of the loaded files.
func Located(err error, locate func(message string) string) error {
	if err == nil || locate == nil {
		return err
	}
	return apierr.Reword(err, locate(err.Error()))
}

// withUpgradeAdvice explains an older manager's rejection of an unknown field. The request
// is encoded from typed values, so such a field is never a spelling mistake.
func withUpgradeAdvice(err error) error {
	const advice = "upgrade all managers and run 'shoal cluster finalize'"
	switch apierr.UnknownField(err) {
	case "":
		return err
	case "Claims":
		return errors.New("the cluster does not support volume claims yet: " + advice + ", or remove x-claim")
	case "Autoscale", "ResetReplicas":
		return errors.New("the cluster does not support autoscaling yet: " + advice + ", or remove x-autoscale and --reset-replicas")
	}
	return fmt.Errorf("the stack uses a feature that the cluster lacks: %s: %w", advice, err)
}

func showPlan(ctx context.Context, s *command.Shell, plan stackspec.Plan, form string) error {
	s.Report(format.VeilPlan(plan))
	return service.PrintMasked(ctx, s, plan.Stack, func(w io.Writer) error {
		if form == "" {
			return format.WritePlan(w, plan)
		}
		return format.Write(w, format.Table{}, form, false, []stackspec.Plan{format.VeilPlan(plan)})
	})
}
