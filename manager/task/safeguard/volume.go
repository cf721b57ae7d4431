package safeguard

import (
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// Obstacle returns why waiting would not bring a snapshot of p, or "".
func Obstacle(v *state.View, p *state.PersistentVolume) string {
	l := p.Location
	writers := WriterNodes(v, p)
	switch {
	case !l.IsCopyable():
		return "its data is outside the engine's storage"
	case p.Phase != volumespec.Ready:
		return "it is " + string(p.Phase)
	case l.Driver.Local():
		return nodeObstacle(v, l.NodeID)
	case len(writers) > 1:
		return "it has writers on several nodes"
	case len(writers) == 1:
		return nodeObstacle(v, writers[0])
	}
	return ""
}

func nodeObstacle(v *state.View, nodeID string) string {
	storage := v.NodeStorage(nodeID)
	switch {
	case binding.Down(v.Node(nodeID)):
		return "its node is down"
	case storage == nil || !slices.Contains(storage.Tools, volumerpc.Rsync):
		return "rsync is not installed on node " + v.Hostname(nodeID)
	}
	return ""
}

// WriterNodes returns the nodes with a task that may write to a volume's current location.
// A node that is down counts only while the volume is on it or attached to it.
func WriterNodes(v *state.View, p *state.PersistentVolume) (nodes []string) {
	for t := range v.TasksOfVolume(p.ID) {
		isElsewhere := t.NodeID != p.Location.NodeID
		cannotWrite := isElsewhere && (binding.Down(v.Node(t.NodeID)) || isHeldBack(t) && !p.Location.Traits().Attachable)
		if binding.Writes(t, p) && !cannotWrite && !slices.Contains(nodes, t.NodeID) {
			nodes = append(nodes, t.NodeID)
		}
	}
	return nodes
}

// isHeldBack reports whether t has not been allowed to start yet.
func isHeldBack(t *state.Task) bool {
	return t.Desired == taskstate.Ready && t.Status.State <= taskstate.Ready
}

// isExempt reports whether p is a cache, or its claim or one of its services has turned volumespec.LabelSnapshot off.
func isExempt(v *state.View, p *state.PersistentVolume) bool {
	claim := v.ClaimOf(p)
	if isCache(v, p) || claim != nil && isOff(claim.Spec.Labels) {
		return true
	}
	exempts := func(m mount.Mount) bool {
		return m.Source == p.Name && m.VolumeOptions != nil && isOff(m.VolumeOptions.Labels)
	}
	return slices.ContainsFunc(binding.Owners(v, p), func(s *state.Service) bool {
		c := s.Spec.TaskTemplate.ContainerSpec
		return c != nil && (isOff(c.Labels) || slices.ContainsFunc(c.Mounts, exempts))
	})
}

// isCache is false if only the cluster's default lets p start empty, which says nothing about its data.
func isCache(v *state.View, p *state.PersistentVolume) bool {
	return v.Cluster().OnNodeLoss != volumespec.Empty && binding.StartsEmpty(v, p)
}

func isOff(labels map[string]string) bool {
	isOn, err := strconv.ParseBool(labels[volumespec.LabelSnapshot])
	return err == nil && !isOn
}
