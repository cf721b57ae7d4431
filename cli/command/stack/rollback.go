package stack

import (
	"context"
	"fmt"
	"strings"
	"time"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/command/service"
	"shoal/cli/load/compose"
	"shoal/cli/progress"
	"shoal/cli/project"
	"shoal/core/specdiff"
)

func stackRollback(s *command.Shell) *command.Command {
	var o client.RollbackStackOptions
	w, f := progress.WaitFlags{Rollback: true}, &command.Flags{}
	f.Add((*command.Count)(&o.To), "uint", "to", `Revision to roll back to (see "shoal stack history")`).Def("the one marked as previous")
	f.Toggle(&o.RerunJobs, "rerun-jobs", "Run jobs again, although they had completed for that revision")
	f.Toggle(&o.WithData, "with-data", "Also restore the data of that revision from snapshots; later writes go to the trash")
	f.Toggle(&o.Plan, "dry-run", dryRunUsage)
	f.Text(&o.Message, "message,m", messageUsage)
	w.Add(f)
	return &command.Command{
		Name: "rollback", Operands: "[OPTIONS] [STACK]", Short: "Roll back a stack to an earlier revision",
		Long: "Restores the services, networks, secrets and configs of the last revision that worked and differs from the current one.\n" +
			"Jobs such as migrations do not run again. Waits until the services have converged, unless --detach is given.\n" +
			"STACK defaults to the one that 'shoal deploy' would deploy here.\n" +
			"--with-data stops the services while it restores the volumes, by default to the last revision that worked before the newest snapshot." + service.ExitCodes,
		Flags: f, Max: 1, Completes: "stack", Reports: true,
		Run: onStack(s, func(ctx context.Context, api *client.Client, args []string) error {
			if f.Changed("to") && o.To == 0 {
				return command.BadFlag("to", "0", "must be a positive integer")
			}
			name := strings.Join(args, "")
			if name == "" { // the name of the directory is not enough: it may have deployed another environment
				name = project.Here().Stack
			}
			if name == "" {
				return compose.ErrNoStackName
			}
			return rollBack(ctx, s, api, w, name, o)
		}),
	}
}

func rollBack(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, name string, o client.RollbackStackOptions) error {
	began := time.Now()
	if _, err := api.Ping(ctx); client.IsConnectionFailed(err) {
		return err
	}
	plan, err := resend(ctx, func(ctx context.Context) (stackspec.Plan, error) { return api.RollbackStack(ctx, name, o) })
	if err != nil {
		return err
	}
	s.Warn(plan.Warnings)
	switch {
	case !plan.Changed:
		fmt.Fprintf(s.Out, "Stack %s already runs revision %d\n", name, plan.RollbackTo)
	case o.Plan:
		fmt.Fprintf(s.Out, "Stack %s would roll back to revision %d\n", name, plan.RollbackTo)
	default:
		fmt.Fprintf(s.Out, "Rolling back stack %s to revision %d\n", name, plan.RollbackTo)
	}
	for _, snapshot := range plan.Snapshots {
		fmt.Fprintf(s.Out, "The data returns to %s\n", snapshot)
	}
	if o.Plan {
		return showPlan(ctx, s, plan, specdiff.Masker{}, "")
	}
	return finish(ctx, s, api, w, name, &result{Plan: plan, mayHavePorts: true}, began)
}
