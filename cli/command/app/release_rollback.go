package app

import (
	"context"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api/appspec"
	"shoal/api/client"
	"shoal/cli/command"
)

func rollbackCommand(s *command.Shell) *command.Command {
	var (
		flags   operationFlags
		request appspec.Rollback
		f       = &command.Flags{}
	)
	flags.addChange(f)
	flags.addHistoryMax(f)
	flags.output.add(f)
	addWaitForJobsFlag(f)
	addHelmFlag(f, "cleanup-on-fail", "the next upgrade or rollback removes what a failed one added")
	f.Toggle(&request.RerunJobs, "rerun-jobs", "Run jobs again, although they had completed for that revision")
	f.Toggle(&request.WithData, "with-data", "Also restore the revision's volume snapshots; later writes are lost")
	return &command.Command{
		Name: "rollback", Operands: "[OPTIONS] NAME [REVISION]", Short: "Roll back a release to an earlier revision",
		Long: "Deploys the stored content of REVISION as a new revision. The default is the previous successful revision or,\n" +
			"with --with-data, the one with the newest snapshot. --with-data stops the services while it restores the volumes." + operationExitCodes,
		Flags: f, Min: 1, Max: 2, Completes: "release",
		Run: func(ctx context.Context, args []string) error {
			if len(args) == 2 && (*command.Count)(&request.To).Set(args[1]) != nil {
				return fmt.Errorf("invalid revision %q: must be a number from 'shoal app history %s'", args[1], args[0])
			}
			r, err := openRelease(ctx, s, args[0])
			if err != nil {
				return err
			}
			request.Options = flags.request()
			return r.rollback(ctx, &flags, request)
		},
	}
}

func (r *release) rollback(ctx context.Context, flags *operationFlags, request appspec.Rollback) (err error) {
	if _, err := r.revision(request.To); err != nil {
		return err
	}
	o := &operation{release: r, flags: flags}
	if o.mask, err = r.masker(ctx); err != nil {
		return err
	}
	r.warnOfDrift(ctx, o.mask)
	send := func(ctx context.Context) (appspec.Result, error) { return r.api.RollbackRelease(ctx, r.Name, request) }
	if err := o.start(ctx, send); err != nil {
		return err
	}
	if !request.Plan {
		if len(o.Volumes) > 0 {
			fmt.Fprintf(r.shell.Err, "Restoring the data of revision %d in %s; what it replaces goes to the trash\n", o.RollbackTo, strings.Join(o.Volumes, ", "))
		}
		return o.finish(ctx, true)
	}
	from, err := r.content(ctx, r.current().Number)
	if err != nil {
		return err
	}
	to, err := r.content(ctx, o.RollbackTo)
	if err != nil {
		return err
	}
	return o.printDryRun(from, to)
}

func uninstallCommand(s *command.Shell) *command.Command {
	var (
		flags                       operationFlags
		keepHistory, ignoreNotFound bool
		f                           = &command.Flags{}
	)
	flags.addChange(f)
	f.Toggle(&keepHistory, "keep-history", "Keep the release's history even if it has no volumes")
	f.Toggle(&ignoreNotFound, "ignore-not-found", "Succeed if the release does not exist")
	return &command.Command{
		Name: "uninstall", Aliases: []string{"delete", "del", "un"}, Operands: "[OPTIONS] NAME [NAME...]", Short: "Uninstall one or more releases",
		Long: "Removes the release's services, networks, secrets and configs. Its volumes are kept, and so are its generated passwords\n" +
			"while the volumes exist, so that a new install of the same name can use the data.\n" +
			"Claims with on_delete: delete go to the trash." + operationExitCodes,
		Flags: f, Min: 1, Max: -1, Completes: "release",
		Run: func(ctx context.Context, args []string) error {
			for _, name := range args {
				r, err := openRelease(ctx, s, name)
				if ignoreNotFound && (errdefs.IsNotFound(err) || err == nil && !r.installed()) {
					continue
				}
				if err == nil {
					err = r.uninstall(ctx, &flags, appspec.Uninstall{Options: flags.options, KeepHistory: keepHistory})
				}
				if err != nil {
					return err
				}
			}
			return nil
		},
	}
}

func (r *release) uninstall(ctx context.Context, flags *operationFlags, request appspec.Uninstall) (err error) {
	if !r.installed() && r.NextRevision == 1 {
		return fmt.Errorf("release %s is already uninstalled; it stays listed until its volumes are purged: %s", r.Name, strings.Join(r.Volumes, ", "))
	}
	o := &operation{release: r, flags: flags}
	if o.mask, err = r.masker(ctx); err != nil {
		return err
	}
	if err := o.start(ctx, func(ctx context.Context) (appspec.Result, error) { return r.api.UninstallRelease(ctx, r.Name, request) }); err != nil {
		return err
	}
	switch {
	case request.Plan:
		return o.printDryRun(appspec.Content{}, appspec.Content{})
	case flags.detach:
		err = o.printStarted()
	default:
		if err = o.wait(ctx); err == nil {
			fmt.Fprintf(r.shell.Out, "Release %s was uninstalled.\n", r.Name)
		}
	}
	if err == nil && len(o.Volumes) > 0 {
		fmt.Fprintf(r.shell.Out, "Its volumes are kept, and a new install called %s uses them again. To delete their data, run:\n  shoal volume rm %s\n", r.Name, strings.Join(o.Volumes, " "))
	}
	return err
}

func cancelCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "cancel", Operands: "NAME [NAME...]", Short: "Stop the operation in progress on a release",
		Long: "The operation fails, and an install or upgrade is rolled back unless it was started with --atomic=false.\n" +
			"Returns immediately; 'shoal app status' shows the progress of the rollback.",
		Min: 1, Max: -1, Completes: "release",
		Run: s.ForEach(func(api *client.Client, ctx context.Context, name string) error {
			if _, err := openRelease(ctx, s, name); err != nil {
				return err
			}
			return api.CancelRelease(ctx, name)
		}),
	}
}
