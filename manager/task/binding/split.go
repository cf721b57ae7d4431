package binding

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/schedspec"
	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// SharedByReplicas reports whether all replicas of a service are meant to see the same files in a mount. They are
// not if it is a cache, if each has its own name, claim or identity for it, or if they cannot run on one node.
func SharedByReplicas(v *state.View, s *state.Service, m Mount) bool {
	claim := v.VolumeClaim(m.Source)
	if claim != nil {
		return claim.Spec.Per != volumespec.PerReplica && claim.Spec.Access == volumespec.SingleNode
	}
	isSeparate := m.Anonymous || !m.literal() || m.HasOptions || m.OnNodeLoss == volumespec.Empty
	isReplicated := !isGlobal(&s.Spec) && !converge.IsJob(&s.Spec)
	return isReplicated && !isSeparate && !v.HasIdentity(s.ID, s.Revision) && !keepsApart(s)
}

// IsExtraReplica reports whether t is to start beside the first replica of s, and nothing says that they may have
// separate data. Whether that matters depends on the image, which only its node knows.
func IsExtraReplica(v *state.View, s *state.Service, t *state.Task) bool {
	isExtra := s.ChecksReplicas && t.Slot > 1 && replicas(&s.Spec) > 1 && t.Status.State < taskstate.Running
	if !isExtra || keepsApart(s) || v.HasIdentity(s.ID, t.Revision) {
		return false
	}
	r := v.Revision(s.ID, t.Revision)
	if r == nil || r.Spec.TaskTemplate.ContainerSpec == nil {
		return false
	}
	c := r.Spec.TaskTemplate.ContainerSpec
	return !allowsSeparateData(c.Labels) && !slices.ContainsFunc(c.Mounts, hasOwnRule)
}

func allowsSeparateData(labels map[string]string) bool {
	m := Mount{}.withLabels(labels)
	return m.Shareable || m.OnNodeLoss == volumespec.Empty
}

// hasOwnRule reports whether a writable mount says how replicas share it: by a name, a template or a label.
func hasOwnRule(m mount.Mount) bool {
	isNamed := m.Type != mount.TypeBind && m.Source != ""
	isLabeled := m.VolumeOptions != nil && allowsSeparateData(m.VolumeOptions.Labels)
	return !m.ReadOnly && (isNamed || isLabeled || strings.Contains(m.Source, "{{"))
}

// keepsApart reports whether a service asks for replicas on different nodes.
func keepsApart(s *state.Service) bool {
	isLimited := s.Spec.TaskTemplate.Placement != nil && s.Spec.TaskTemplate.Placement.MaxReplicas > 0
	onHost := func(p swarm.PortConfig) bool {
		return p.PublishMode == swarm.PortConfigPublishModeHost && p.PublishedPort != 0
	}
	hasHostPort := s.Spec.EndpointSpec != nil && slices.ContainsFunc(s.Spec.EndpointSpec.Ports, onHost)
	avoidsItself := func(a schedspec.Affinity) bool { return a.Apart && slices.Contains(a.Services, s.Spec.Name) }
	return isLimited || hasHostPort || s.Scheduling != nil && slices.ContainsFunc(s.Scheduling.Affinity, avoidsItself)
}

// siblingCopies returns the copies that the other replicas use, if the task must see the same files.
func (r *Request) siblingCopies(m Mount) []*state.PersistentVolume {
	s := r.view.Service(r.task.ServiceID)
	if s == nil || !SharedByReplicas(r.view, s, m) {
		return nil
	}
	return slices.DeleteFunc(Copies(r.view, m.Source), func(p *state.PersistentVolume) bool {
		node := r.view.Node(p.Location.NodeID)
		isExcluded := p.Location.Driver.Local() && node != nil && !r.eligible(node)
		return isExcluded || !slices.ContainsFunc(p.Slots, r.isSibling)
	})
}
