package control

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/converge"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/binding"
	"shoal/raftstore/state"
)

// CheckVolumes refuses cluster mounts until the cluster tracks volumes.
func CheckVolumes(v *state.View, spec *swarm.ServiceSpec) error {
	for _, m := range binding.Mounts(&spec.TaskTemplate) {
		if m.Cluster {
			return apierr.At("TaskTemplate.ContainerSpec.Mounts", RequireVolumes(v, m.Source))
		}
	}
	return nil
}

// VolumeWarnings returns what a user may not expect of a service's volumes.
func VolumeWarnings(v *state.View, spec *swarm.ServiceSpec) []string {
	warnings := slices.Concat(orderWarning(v, spec), writerWarning(v, spec), emptyWarnings(v, spec), failoverWarning(v, spec))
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
		if previous := previousSource(v, spec, m.Source); previous != "" && len(removed) == 0 {
			warnings = append(warnings, text+"; its data stays in volume "+previous)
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

// previousSource returns the other volume that the existing service has where spec mounts source, or "".
func previousSource(v *state.View, spec *swarm.ServiceSpec, source string) string {
	old := v.ServiceByName(spec.Name)
	if old == nil || old.Spec.TaskTemplate.ContainerSpec == nil {
		return ""
	}
	for _, was := range old.Spec.TaskTemplate.ContainerSpec.Mounts {
		replaces := func(m mount.Mount) bool { return m.Source == source && m.Target == was.Target }
		if was.Source != source && binding.HasVolume(v, was.Source) && slices.ContainsFunc(spec.TaskTemplate.ContainerSpec.Mounts, replaces) {
			return was.Source
		}
	}
	return ""
}

func writerWarning(v *state.View, spec *swarm.ServiceSpec) []string {
	p, other := binding.OtherWriter(v, spec)
	if p == nil {
		return nil
	}
	if c := v.ClaimOf(p); c != nil && c.Spec.Access != volumespec.SingleNode {
		return []string{fmt.Sprintf("service %s cannot start while service %s writes to volume %s, which has access mode %s",
			spec.Name, other.Spec.Name, p.Name, c.Spec.Access)}
	}
	replaces := ""
	if converge.IsJob(spec) == converge.IsJob(&other.Spec) {
		replaces = "; if one replaces the other, remove the old one first (--prune does so once it is no longer in the files)"
	}
	return []string{fmt.Sprintf("services %s and %s will write to volume %s at once%s; "+
		"if that is safe, set x-volume: {shareable: true} or the volume label %s=true",
		spec.Name, other.Spec.Name, p.Name, replaces, volumespec.LabelShareable)}
}

func orderWarning(v *state.View, spec *swarm.ServiceSpec) []string {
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
