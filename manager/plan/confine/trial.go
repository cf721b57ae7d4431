package confine

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// A trial rebuild has its own hosts, so its services keep their names, ports and paths. Only the way out is closed.

// TrialObstacle is Obstacle for a service of a trial rebuild, whose networks have their IDs.
func TrialObstacle(v *state.View, spec *swarm.ServiceSpec, run *runspec.Spec) string {
	if reason := Obstacle(stackspec.Service{ServiceSpec: *spec, Run: run}); reason != "" {
		return reason
	}
	networks := spec.TaskTemplate.Networks
	hasNoNetwork := len(networks) == 1 && networks[0].Target == "none"
	if isOnOverlays, isBypassed := PolicyReach(v, spec, run); !hasNoNetwork && (!isOnOverlays || isBypassed) {
		return "has a network on which no policy is enforced"
	}
	for _, m := range binding.Mounts(&spec.TaskTemplate) {
		if !isOnOwnDisk(v, m) {
			return "mounts " + m.Source + ", which is on shared storage"
		}
	}
	if driver := query.Deref(spec.TaskTemplate.LogDriver).Name; !isLocalLogDriver(driver) && driver != "journald" {
		return "sends its logs to the driver " + driver
	}
	return ""
}

func isOnOwnDisk(v *state.View, m binding.Mount) bool {
	if claim := v.VolumeClaim(m.Source); claim != nil {
		class, exists := v.VolumeClass(claim.Spec.Class)
		return exists && class.Driver.Local()
	}
	return !m.Cluster && !m.Remote && !v.HasRemoteVolume(m.Source)
}

// PolicyReach says whether a network policy applies to all interfaces of a task, and whether host-mode ports add one that it misses.
func PolicyReach(v *state.View, spec *swarm.ServiceSpec, run *runspec.Spec) (isOnOverlays, isBypassed bool) {
	isOnOverlays = len(spec.TaskTemplate.Networks) > 0
	isInternal := true
	for _, attachment := range spec.TaskTemplate.Networks {
		n := v.Network(attachment.Target)
		isOnOverlays = isOnOverlays && n != nil && !n.NodeLocal
		isInternal = isInternal && n != nil && n.Spec.Internal
	}
	isHostMode := func(p swarm.PortConfig) bool { return p.PublishMode == swarm.PortConfigPublishModeHost }
	hasHostPorts := slices.ContainsFunc(query.Deref(spec.EndpointSpec).Ports, isHostMode) || len(run.BoundPorts()) > 0 || query.Deref(run).PublishAllPorts
	return isOnOverlays, isInternal && hasHostPorts
}
