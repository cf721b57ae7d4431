package provision

import (
	"context"
	"errors"

	"shoal/cli/workflow/provision/plan"
)

// Scripts that print something while a host is busy.
const (
	cloudInitRuns = `timeout 30 cloud-init status 2>/dev/null | sed -n 's/^status: running/cloud-init/p'`
	// dnf and rpm wait for their locks, but dpkg and apt-get update do not.
	packagesAreLocked = `lslocks --noheadings --raw --output PATH 2>/dev/null | grep -E '^/var/(lib/dpkg|lib/apt|cache/apt)/' || true`
)

// awaitIdle waits while a script prints something. It continues after
// the timeout, because what it waits for may be stuck, or may be what has started this command.
func (r *run) awaitIdle(ctx context.Context, h *host, what, script string) {
	hasWaited := false
	err := r.await(ctx, what, func(ctx context.Context) error {
		out, err := h.session.Run(ctx, script)
		if err != nil || out == "" {
			return ctx.Err() // the next step reports a lost connection
		}
		if !hasWaited {
			r.progress(h, "waiting for %s", what)
		}
		hasWaited = true
		return errors.New("it still runs")
	})
	if err != nil && ctx.Err() == nil {
		r.warn("%s: %v; continuing", h.Name, err)
	}
}

func (r *run) awaitPackageLock(ctx context.Context, h *host, install plan.Install) {
	if len(install.Packages) > 0 || install.Upload && install.Format != "" {
		r.awaitIdle(ctx, h, "another package manager", packagesAreLocked)
	}
}
