package control

import (
	"fmt"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/manager/binding"
	"shoal/raftstore/state"
)

// CheckVolumes refuses cluster mounts until the cluster tracks volumes.
func CheckVolumes(v *state.View, spec *swarm.ServiceSpec) error {
	for _, m := range binding.Mounts(&spec.TaskTemplate) {
		if m.Cluster {
			return RequireVolumes(v, m.Source)
		}
	}
	return nil
}

// VolumeWarnings returns the settings of a service that its volumes override.
func VolumeWarnings(v *state.View, spec *swarm.ServiceSpec) []string {
	startsFirst := func(c *swarm.UpdateConfig) bool { return c != nil && c.Order == swarm.UpdateOrderStartFirst }
	if !startsFirst(spec.UpdateConfig) && !startsFirst(spec.RollbackConfig) {
		return nil
	}
	name := binding.Exclusive(v, &spec.TaskTemplate)
	if name == "" {
		return nil
	}
	warning := fmt.Sprintf("service %s uses stop-first instead of start-first, because two tasks would write to volume %s at once", spec.Name, name)
	if c := v.VolumeClaim(name); c == nil || c.Spec.Access == volumespec.SingleNode {
		warning += "; if that is safe, set x-volume: {shareable: true} or the volume label " + volumespec.LabelShareable + "=true"
	}
	return []string{warning}
}
