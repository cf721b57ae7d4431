package provision

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/cli/command"
	"shoal/cli/connect/oldcluster"
	"shoal/cli/workflow/provision/plan"
)

const dryRunPassed = "The checks have passed. Nothing was changed."

// rehearse runs the checks that need shoal on the new hosts, from a copy that is not installed.
// It removes the copies unless the installation follows.
func (f *formation) rehearse(ctx context.Context) error {
	added := newHosts(f.all)
	err := each(added, func(h *host) error { return f.tryBinary(ctx, h) })
	if err == nil && f.lastCheck != nil {
		err = f.lastCheck()
	}
	if err == nil && f.DryRun {
		err = f.place(ctx)
	}
	if err != nil || f.DryRun {
		f.unstageAll(ctx, added)
	}
	if err == nil && f.DryRun {
		fmt.Fprintln(f.shell.Out, dryRunPassed)
		if f.source != nil {
			fmt.Fprintln(f.shell.Out, "The repository and the keys in the recovery file were not tested, because that needs restic on a host.")
		}
	}
	if err == nil || ctx.Err() != nil {
		return stopped(ctx, err)
	}
	return &command.ExitError{Code: 1, Err: errors.New(err.Error() + "\nNothing was changed.")}
}

func (r *run) tryBinary(ctx context.Context, h *host) error {
	install := plan.InstallFor(h.Facts, r.available[h.Arch()])
	if install.Upload {
		version, err := r.stage(ctx, h, install)
		if err != nil {
			return err
		}
		if oldcluster.IsTooOld(version) {
			return fmt.Errorf("shoal %s cannot be set up over SSH: pass a later version to --binary, or use 'shoal init' and 'shoal join' on the host", version)
		}
		h.staged = stagedPath(install)
	}
	if install.StartEngine { // its package also brings iptables
		return h.preflight(ctx, "engine", "forwarding")
	}
	return h.preflight(ctx)
}

// unstageAll also runs after an interrupt.
func (r *run) unstageAll(ctx context.Context, hosts []*host) {
	_ = each(hosts, func(h *host) error { // it returns no error
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		h.unstage(ctx, plan.Replacement(h.Facts, r.available[h.Arch()]))
		return nil
	})
}
