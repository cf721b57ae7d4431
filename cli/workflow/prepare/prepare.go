// Package prepare completes a deploy with what only the cluster knows: the caller's rights, the running images and the
// digests of tags. It prints nothing, so commands and the dashboard share it.
package prepare

import (
	"context"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/load/compose"
)

// AddInputs adds to a request what a cluster that stores inputs takes from a project.
func AddInputs(request *stackspec.Deploy, p *compose.Project) {
	request.Inputs = p.Record
	request.Unchanged = p.Unchanged
	request.RunOnce = p.RunOnce
}

// ApplyRights makes the shipped mounts of a caller without host binds use only their copies. It returns the caller's
// rights if they affect how the spec is deployed, and otherwise an admin's.
func ApplyRights(ctx context.Context, api *client.Client, stack string, spec *stackspec.Spec, hasBuilds bool) (access.Rights, error) {
	admin := access.Rights{Role: access.Admin}
	shipped := compose.ShippedMounts(spec)
	if !hasBuilds && len(shipped) == 0 {
		return admin, nil
	}
	caller, err := api.Whoami(ctx)
	if errdefs.IsNotFound(err) { // a manager without roles
		return admin, nil
	}
	if err != nil {
		return access.Rights{}, err
	}
	rights := caller.For(stack)
	if !rights.Has(access.HostBinds) {
		for _, m := range shipped {
			m.Source = stackspec.ShippedSource
		}
	}
	return rights, nil
}
