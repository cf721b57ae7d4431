package binding

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/raftstore/state"
)

// Removed returns the trashed volumes that a service would return to if they had not been
// removed, the most recently removed first. Copies that other data has replaced have
// neither slots nor a claim, and are left out.
func Removed(v *state.View, spec *swarm.ServiceSpec) (removed []*state.PersistentVolume) {
	needs := func(key string) bool {
		s, count := parseSlot(key), replicas(spec)
		return s.service == spec.Name && (count == 0 || s.number() <= count)
	}
	for _, m := range Mounts(&spec.TaskTemplate) {
		volumes := v.VolumesNamed(m.Source)
		if !m.literal() {
			volumes = v.PersistentVolumes("")
		}
		gone := m.literal() && v.VolumeClaim(m.Source) == nil && !HasVolume(v, m.Source)
		for p := range volumes {
			if p.Phase == volumespec.Trashed && (slices.ContainsFunc(p.Slots, needs) || gone && (len(p.Slots) > 0 || p.Claim != nil)) {
				removed = append(removed, p)
			}
		}
	}
	for p := range v.PersistentVolumes("") {
		isImplicit := p.Target != "" || p.HostPath != ""
		if isImplicit && p.Phase == volumespec.Trashed && slices.ContainsFunc(p.Slots, needs) && mayMount(spec, p) && !slices.Contains(removed, p) {
			removed = append(removed, p)
		}
	}
	slices.SortStableFunc(removed, func(a, b *state.PersistentVolume) int { return b.DeleteAt.Compare(a.DeleteAt) })
	return removed
}

// WithoutData returns the mounts of a service for which no node has a volume.
func WithoutData(v *state.View, spec *swarm.ServiceSpec) []Mount {
	return slices.DeleteFunc(Mounts(&spec.TaskTemplate), func(m Mount) bool {
		inheritsData := unnamedAt(v, slot{spec.Name, "1"}, m.Target) != nil
		return !m.literal() || m.HasOptions || !m.tracked(v) || HasVolume(v, m.Source) || inheritsData
	})
}

// Requires returns a volume that a service needs and that has neither data nor a claim, or "".
// Volumes that the existing service mounts too are not lost by the change, and do not count.
func Requires(v *state.View, spec *swarm.ServiceSpec) string {
	if converge.IsJob(spec) || replicas(spec) == 0 {
		return ""
	}
	old := v.ServiceByName(spec.Name)
	for _, m := range WithoutData(v, spec) {
		if v.VolumeClaim(m.Source) == nil && !m.startsEmpty(v, nil) && (old == nil || !mayMountName(&old.Spec, m.Source)) {
			return m.Source
		}
	}
	return ""
}

// LacksReplicas returns a claim that has volumes for fewer replicas than a service grows to, or "".
func LacksReplicas(v *state.View, spec *swarm.ServiceSpec) string {
	if old := v.ServiceByName(spec.Name); old != nil && replicas(&old.Spec) >= replicas(spec) {
		return ""
	}
	for _, m := range Mounts(&spec.TaskTemplate) {
		claim := v.VolumeClaim(m.Source)
		if claim != nil && claim.Spec.Per == volumespec.PerReplica && len(v.VolumesOfClaim(m.Source)) < replicas(spec) {
			return m.Source
		}
	}
	return ""
}

// literal reports whether the source is the name of a volume, and not a template or a group.
func (m Mount) literal() bool {
	return !strings.Contains(m.Source, "{{") && !strings.HasPrefix(m.Source, groupPrefix)
}

// HasVolume reports whether a volume with this name exists outside the trash.
func HasVolume(v *state.View, name string) bool {
	for p := range v.VolumesNamed(name) {
		if p.Live() {
			return true
		}
	}
	return false
}
