package binding

import (
	"slices"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

// PerNode returns the volumes of which the replicas of a service get a separate copy on each node, although
// nothing in the spec asks for that. A template in the name, a device or on_node_loss: empty does.
func PerNode(v *state.View, s *state.Service) (names []string) {
	mounts := Mounts(&s.Spec.TaskTemplate)
	if slices.ContainsFunc(mounts, func(m Mount) bool { return keepsOnOneNode(v.VolumeClaim(m.Source)) }) {
		return nil
	}
	for _, m := range mounts {
		isPlain := !m.Cluster && v.VolumeClaim(m.Source) == nil && m.tracked(v)
		isDeliberate := !m.literal() || m.HasOptions || m.OnNodeLoss == volumespec.Empty
		isShared := slices.ContainsFunc(Copies(v, m.Source), func(p *state.PersistentVolume) bool { return !p.Location.Driver.Local() })
		if isPlain && !isDeliberate && !isShared {
			names = append(names, m.Source)
		}
	}
	return names
}

func keepsOnOneNode(c *state.VolumeClaim) bool {
	return c != nil && c.Spec.Per != volumespec.PerReplica && c.Spec.Access == volumespec.SingleNode
}
