package validate

import (
	"slices"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/internal/text/lazyregexp"
	"shoal/manager/plan/query"
)

var csiDriverName = lazyregexp.New(`^[a-z0-9]([a-z0-9._-]{0,61}[a-z0-9])?$`)

// isDriverName allows only what is safe as one element of a path.
func isDriverName(name string) bool {
	return csiDriverName.MatchString(name)
}

func canonicalCSI(r *runspec.Spec) {
	if r.CSI != nil {
		r.CSI = &runspec.CSI{Name: r.CSI.Name, Roles: slices.Compact(slices.Sorted(slices.Values(r.CSI.Roles)))}
	}
}

func validateCSI(c *runspec.CSI, spec *swarm.ServiceSpec) error {
	if c == nil {
		return nil
	}
	isUnknown := func(role runspec.CSIRole) bool { return role != runspec.CSIController && role != runspec.CSINode }
	networks := spec.TaskTemplate.Networks
	switch {
	case !isDriverName(c.Name):
		return invalid("Name", "invalid Run.CSI.Name %q: use up to 63 lower-case letters, digits, '.', '-' and '_', "+
			"starting and ending with a letter or digit", shortened(c.Name))
	case len(c.Roles) == 0, slices.ContainsFunc(c.Roles, isUnknown):
		return invalid("Roles", "invalid Run.CSI.Roles: use controller, node or both")
	case query.IsJob(spec.Mode):
		return invalid("Roles", "invalid Run.CSI: a job cannot be a CSI driver; use the mode global, or replicated for a controller")
	case !slices.Contains(c.Roles, runspec.CSINode):
	case spec.Mode.Global == nil:
		return invalid("Roles", "invalid Run.CSI.Roles: the role node requires the mode global; set deploy.mode or --mode")
	case len(networks) > 0 && !runspec.OnHostNetwork(networks):
		return invalid("Roles", "invalid Run.CSI.Roles: the role node uses the host network; remove network %s from the service", networks[0].Target)
	}
	return nil
}

// DefaultDriverNetwork puts the node role of a CSI driver on the host network. A network
// mount would otherwise stop working with the container that has created it.
func DefaultDriverNetwork(r *runspec.Spec, spec *swarm.ServiceSpec) {
	hasNodeRole := r != nil && r.CSI != nil && slices.Contains(r.CSI.Roles, runspec.CSINode)
	if hasNodeRole && len(spec.TaskTemplate.Networks) == 0 {
		spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: network.NetworkHost}}
	}
}
