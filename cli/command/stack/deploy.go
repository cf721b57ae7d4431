package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/docker/cli/opts"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/command/service"
	"shoal/cli/format"
	"shoal/cli/load/checkout"
	"shoal/cli/load/compose"
	"shoal/cli/progress"
	"shoal/core/specdiff"
)

// CodeChanges is what plan and deploy --plan return when something would be done.
const CodeChanges = 2

const (
	dryRunUsage  = "Print the plan without changing anything"
	messageUsage = "Message to record in the history"
)

// deployFlags are those of stack deploy.
type deployFlags struct {
	*command.Flags
	compose composeFlags
	images  imageFlags
	wait    progress.WaitFlags

	prune, plan, atomic          bool
	resetReplicas, dryRun        bool
	rehearse, allowsIncompatible bool
	message                      string
	format                       string          // of the plan
	mask                         specdiff.Masker // of the plan
	services                     []string        // the only ones to deploy

	refusesService bool // as the name of a new stack

	source locator // nil unless the spec was read from files
	commit stackspec.Commit

	stored        *stackspec.StoredInputs // nil if the cluster stores none
	keepsServices bool                    // --prune=false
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

func (d *deployFlags) addServiceFlag() {
	d.Add(opts.NewListOptsRef(&d.services, nil), "list", "service", "Deploy only this service of the compose files, and leave the others as they run")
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
	d.addServiceFlag()
	d.Toggle(&d.prune, "prune", "Remove all services that the files do not define; with --prune=false, none")
	d.Find("prune").Def("those that have left the files")
	d.Toggle(&d.resetReplicas, "reset-replicas", "Apply the replica counts of the compose files to autoscaled services too")
	d.Toggle(&d.images.pull, "pull", "Also take the newest images for databases and for the bases of builds")
	d.Toggle(&d.plan, "plan", "Preview the changes (same as 'shoal stack plan')")
	d.Toggle(&d.dryRun, "dry-run", dryRunUsage)
	d.addRehearsalFlags()
	d.Text(&d.message, "message,m", messageUsage)
	d.Toggle(&d.atomic, "atomic", "Roll back the whole stack if a service does not converge")
	d.Find("atomic").Def("true")
	d.Toggle(&d.wait.Detach, "detach,d", "Exit immediately instead of waiting for the services to converge")
	d.Toggle(&d.wait.Quiet, "quiet,q", "Suppress progress output")
	d.Add(&command.Span{P: &d.wait.Timeout}, "duration", "wait-timeout", "Fail with exit code 124 if the services have not converged after this duration").Def("10 minutes without progress")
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
	d.addServiceFlag()
	d.Toggle(&d.prune, "prune", "Include the removal of all services that the files do not define; with --prune=false, of none")
	d.Toggle(&d.resetReplicas, "reset-replicas", "Include resetting the replica counts of autoscaled services")
	d.Toggle(&d.images.pull, "pull", "Include the newest images for databases")
	service.AddShowValues(d.Flags, &d.mask.ShowsValues)
	d.Add((*command.TemplateValue)(&d.format), "string", "format", "Print with TEMPLATE (Go template) or \"json\"")
	return &command.Command{
		Name: "plan", Operands: "[OPTIONS] [STACK]", Short: "Preview the changes that a deployment would make",
		Long: "Lists each service, network, secret, config and claim to be created, updated, recreated or removed,\n" +
			"the changed fields, and the nodes chosen for new tasks. Values that can be passwords are hidden.\n\n" +
			"Exit codes: 0 no changes, 2 changes, 1 rejected, 125 bad flag.",
		Flags: d.Flags, Max: 1, Completes: "stack",
		Run: withValidStack(func(ctx context.Context, args []string) error {
			return runStackDeploy(ctx, s, d, strings.Join(args, ""))
		}),
	}
}

func runStackDeploy(ctx context.Context, s *command.Shell, d *deployFlags, name string) error {
	if d.plan && d.rehearse {
		return errors.New("--plan starts nothing: to rehearse without a deploy, pass --rehearse --dry-run")
	}
	d.plan = d.plan || d.dryRun && !d.rehearse // a rehearsal needs the images
	if d.prune && len(d.services) > 0 {
		return errors.New("--prune would remove the services that --service leaves out: pass only one of them")
	}
	d.keepsServices = d.Changed("prune") && !d.prune || len(d.services) > 0
	spec, err := readStack(ctx, s, d, name)
	if err != nil {
		return err
	}
	if project, ok := d.source.(*compose.Project); ok {
		name = project.Name
		if d.plan && !d.compose.noBuild { // a deploy finds out when it builds
			if err := project.CheckBuilds(); err != nil {
				return err
			}
		}
	}
	api, err := s.Connect()
	if err != nil {
		return err
	}
	return deployStack(ctx, s, api, d, name, *spec)
}

// deployStack has the managers make the stack what spec says, or show the plan.
func deployStack(ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, name string, spec stackspec.Spec) error {
	return runDeploy(ctx, s, api, d, name, d.request(s, spec))
}

// runDeploy sends a request, and shows its plan or waits for its result.
func runDeploy(ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, name string, request stackspec.Deploy) error {
	began := time.Now()
	plan, err := postDeploy(ctx, s, api, d, name, request)
	if err != nil {
		return err
	}
	if plan.Rehearsal != "" {
		return finishRehearsed(ctx, s, api, d, request, plan)
	}
	if request.Plan {
		err = showPlan(ctx, s, plan, d.mask, d.format)
		if err == nil && format.Touches(plan) && !d.dryRun {
			err = &command.ExitError{Code: CodeChanges}
		}
		return err
	}
	if plan.Changed && !format.Touches(plan) {
		fmt.Fprintf(s.Out, "stack %s: no changes; revision history is now enabled\n", name)
	}
	return finish(ctx, s, api, d.wait, name, &result{Plan: plan, mayHavePorts: slices.ContainsFunc(request.Spec.Services, publishes)}, began)
}

func publishes(s stackspec.Service) bool {
	return s.EndpointSpec != nil && len(s.EndpointSpec.Ports) > 0
}

// resend repeats a write while the cluster changes its leader. A manager must have responded before, or a wrong address is retried too.
func resend(ctx context.Context, write func(context.Context) (stackspec.Plan, error)) (stackspec.Plan, error) {
	return client.RetryOutage(ctx, progress.PollPatience, write)
}

func (d *deployFlags) request(s *command.Shell, spec stackspec.Spec) stackspec.Deploy {
	request := stackspec.Deploy{Spec: spec, Plan: d.plan || d.dryRun, Prune: d.prune, ResetReplicas: d.resetReplicas, Atomic: d.atomic, Timeout: d.wait.Timeout}
	request.Message = d.message
	request.Commit = d.commit
	d.addRehearsal(&request)
	d.addInputs(&request)
	request.ProjectPaths = projectPaths(s, d)
	return request
}

func postDeploy(ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, name string, request stackspec.Deploy) (plan stackspec.Plan, err error) {
	if err := d.checkRehearses(ctx, api, name, &request); err != nil {
		return plan, err
	}
	send := func(ctx context.Context) (stackspec.Plan, error) { return api.DeployStack(ctx, name, request) }
	plan, err = resend(ctx, send)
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

func showPlan(ctx context.Context, s *command.Shell, plan stackspec.Plan, mask specdiff.Masker, form string) error {
	plan = format.PlainPlan(mask.Plan(plan))
	s.Report(plan)
	return service.PrintMasked(ctx, s, plan.Stack, func(w io.Writer) error {
		if form == "" {
			return format.WritePlan(w, plan)
		}
		return format.Write(w, format.Table{}, form, false, []stackspec.Plan{plan})
	})
}
