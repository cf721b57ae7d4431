package binding

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

// WrittenBy returns the live volumes that a service has been bound to, and that spec mounts for writing.
// The service need not exist.
func WrittenBy(v *state.View, spec *swarm.ServiceSpec) (volumes []*state.PersistentVolume) {
	for _, m := range DataMounts(v, spec) {
		for _, p := range m.Volumes(v, spec) {
			if !m.ReadOnly && !slices.Contains(volumes, p) {
				volumes = append(volumes, p)
			}
		}
	}
	return volumes
}

// Volumes returns the live volumes to which the replicas of a service have been bound for this mount.
func (m Mount) Volumes(v *state.View, spec *swarm.ServiceSpec) []*state.PersistentVolume {
	candidates := v.VolumesNamed(m.Source)
	if !m.literal() {
		candidates = v.PersistentVolumes("")
	}
	return slices.DeleteFunc(slices.Collect(candidates), func(p *state.PersistentVolume) bool {
		isOfOtherMount := !m.literal() && (p.Target != "" || p.HostPath != "" || mountsName(spec, p.Name))
		return !p.Live() || isOfOtherMount || !UsedBy(p, spec)
	})
}

func mountsName(spec *swarm.ServiceSpec, name string) bool {
	return slices.ContainsFunc(Mounts(&spec.TaskTemplate), func(m Mount) bool { return m.Source == name })
}

// IsPrivate reports whether a task of the service has found that its image expects to have the mount to itself.
func (m Mount) IsPrivate(v *state.View, spec *swarm.ServiceSpec) bool {
	return slices.ContainsFunc(m.Volumes(v, spec), func(p *state.PersistentVolume) bool { return slices.Contains(p.PrivateTo, spec.Name) })
}

// DatabaseOf names the database whose files the service keeps in the mount, or returns "".
func (m Mount) DatabaseOf(v *state.View, spec *swarm.ServiceSpec) string {
	for _, p := range m.Volumes(v, spec) {
		if slices.Contains(p.PrivateTo, spec.Name) {
			return p.Database
		}
	}
	return ""
}

// IsDatabase reports whether a task of the service has found that it is a database with files of its own.
func IsDatabase(v *state.View, spec *swarm.ServiceSpec) bool {
	holdsDatabase := func(m Mount) bool { return m.DatabaseOf(v, spec) != "" }
	return slices.ContainsFunc(DataMounts(v, spec), holdsDatabase) || UnwrittenVolume(v, spec) != ""
}

// IsForOneReplica reports whether a mount is private, and nothing says that several replicas may have it or have their own.
func (m Mount) IsForOneReplica(v *state.View, s *state.Service) bool {
	claim := v.VolumeClaim(m.Source)
	isPlanned := claim != nil && (claim.Spec.Per == volumespec.PerReplica || claim.Spec.Access != volumespec.SingleNode)
	isCache := m.OnNodeLoss == volumespec.Empty
	return m.literal() && !isPlanned && !isCache && m.exclusive(claim) && m.IsPrivate(v, &s.Spec)
}
