package control

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// VolumeWarnings returns what a user may not expect of a service's volumes.
func VolumeWarnings(v *state.View, spec *swarm.ServiceSpec) []string {
	warnings := slices.Concat(orderWarning(v, spec), emptyWarnings(v, spec), failoverWarning(v, spec))
	for _, p := range binding.Excluded(v, spec) {
		warnings = append(warnings, fmt.Sprintf("service %s gets a new, empty volume %s, because its constraints exclude node %s, which has the existing one",
			spec.Name, p.Name, binding.Hostname(v, p)))
	}
	return warnings
}

// emptyWarnings names the volumes that start empty although the service had data there.
func emptyWarnings(v *state.View, spec *swarm.ServiceSpec) (warnings []string) {
	for _, m := range binding.WithoutData(v, spec) {
		text := fmt.Sprintf("service %s gets a new, empty volume %s", spec.Name, m.Source)
		removed := lastCopies(binding.Removed(v, spec), m.Source)
		for i, p := range removed {
			data := "its earlier data"
			name := m.Source + "-old"
			if len(removed) > 1 {
				replica := cmp.Or(p.Replica, strconv.Itoa(i+1))
				data = fmt.Sprintf("part %d of %d of its earlier data", i+1, len(removed))
				name += "-" + replica
			}
			warnings = append(warnings, fmt.Sprintf(`%s; %s is in the trash: "shoal volume undelete %s" before the deploy puts it back, `+
				`and "shoal volume undelete %[3]s --as %s" keeps it beside the new one`, text, data, p.ID, name))
		}
	}
	return warnings
}

// lastCopies returns the first of the removed volumes with a name for each replica.
func lastCopies(removed []*state.PersistentVolume, name string) (copies []*state.PersistentVolume) {
	for _, p := range removed {
		isNewerCopy := func(other *state.PersistentVolume) bool {
			return other.Replica == p.Replica && (p.Claimed || slices.Equal(other.Slots, p.Slots))
		}
		if p.Name == name && !slices.ContainsFunc(copies, isNewerCopy) {
			copies = append(copies, p)
		}
	}
	return copies
}

func orderWarning(v *state.View, spec *swarm.ServiceSpec) []string {
	startsFirst := func(c *swarm.UpdateConfig) bool { return c != nil && c.Order == swarm.UpdateOrderStartFirst }
	if !startsFirst(spec.UpdateConfig) && !startsFirst(spec.RollbackConfig) {
		return nil
	}
	name := binding.Exclusive(v, spec)
	s := &state.Service{}
	s.Spec = *spec
	if name == "" || binding.OverlapConflict(v, s) == "" {
		return nil
	}
	warning := fmt.Sprintf("service %s uses stop-first instead of start-first, because two tasks would write to volume %s at once", spec.Name, name)
	if !slices.ContainsFunc(binding.Mounts(&spec.TaskTemplate), func(m binding.Mount) bool { return m.Source == name }) {
		return []string{warning + "; if that is safe, set the container label " + volumespec.LabelShareable + "=true"}
	}
	if c := v.VolumeClaim(name); c == nil || c.Spec.Access == volumespec.SingleNode {
		warning += "; if that is safe, set x-volume: {shareable: true} or the volume label " + volumespec.LabelShareable + "=true"
	}
	return []string{warning}
}
