package binding

import (
	"cmp"
	"slices"

	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/raftstore/state"
)

// OverlapConflict returns a volume or a host directory of s that nothing declares fit for two writers, or "".
// It is fit if it is shareable, or if the stack has two writers with the image of s on it anyway.
func OverlapConflict(v *state.View, s *state.Service) string {
	for _, m := range slices.Concat(DataMounts(v, &s.Spec), Directories(&s.Spec.TaskTemplate)) {
		if m.exclusive(v.VolumeClaim(m.Source)) && !isShared(v, s, m) {
			return m.Source
		}
	}
	return UnwrittenVolume(v, &s.Spec)
}

// MayGetData reports whether a task can yet write to a VOLUME of its image that its replacement would not have.
func MayGetData(v *state.View, t *state.Task) bool {
	r := v.Revision(t.ServiceID, t.Revision)
	if r == nil || r.Spec.TaskTemplate.ContainerSpec == nil {
		return true
	}
	isShareable := Mount{}.withLabels(r.Spec.TaskTemplate.ContainerSpec.Labels).Shareable
	return !isShareable && (t.HasEmptyVolume || !ReportsStorage(v, t.NodeID))
}

func isShared(v *state.View, s *state.Service, m Mount) bool {
	claim := v.VolumeClaim(m.Source)
	hasOneWriter := claim != nil && (claim.Spec.Access != volumespec.SingleNode || claim.Spec.Failover != nil)
	isPrivate := func(p *state.PersistentVolume) bool { return len(p.PrivateTo) > 0 }
	copies := Copies(v, m.Source)
	isSplit := len(copies) > 1 // the other writers may have other files
	if m.Anonymous || hasOneWriter || isSplit || slices.ContainsFunc(copies, isPrivate) {
		return false
	}
	if replicas(&s.Spec) > 1 && SharedByReplicas(v, s, m) {
		return true
	}
	return m.literal() && hasOtherWriter(v, s, m.Source)
}

// hasOtherWriter ignores jobs and setup services, which need not run at the same time as s. It also ignores
// other programs, such as a file browser, because they do not show that this one tolerates a second copy of itself.
func hasOtherWriter(v *state.View, s *state.Service, source string) bool {
	current := cmp.Or(v.ServiceByName(s.Spec.Name), s) // s may have an earlier task spec
	writes := func(m Mount) bool { return m.Source == source && !m.ReadOnly }
	for peer := range v.ServicesOfStack(stackOf(&s.Spec)) {
		runsBriefly := converge.IsJob(&peer.Spec) || v.IsSetup(peer) || converge.Periodic(&peer.Spec) || peer.OneOff != nil
		if peer.Spec.Name == s.Spec.Name || runsBriefly || peer.Leaving || replicas(&peer.Spec) == 0 || !v.SameImage(peer, current) {
			continue
		}
		if slices.ContainsFunc(slices.Concat(DataMounts(v, &peer.Spec), Directories(&peer.Spec.TaskTemplate)), writes) {
			return true
		}
	}
	return false
}
