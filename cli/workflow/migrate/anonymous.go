package migrate

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// checkAnonymousData refuses services whose data Swarm would delete with their containers.
func (m *Migration) checkAnonymousData(ctx context.Context, from, to *Cluster, g Group) (refusals error) {
	for _, s := range g {
		for _, t := range from.currentTasks(from.service(s.spec.Name)) {
			hostname := from.node(t.NodeID).Description.Hostname
			node := to.readyNode(hostname)
			if node == nil || s.exists {
				continue
			}
			data, err := m.Shoal.ListAnonymousData(ctx, node.ID, t.Status.ContainerStatus.ContainerID)
			if err != nil {
				return fmt.Errorf("service %s: look for data in anonymous volumes: %w", s.spec.Name, err)
			}
			refusals = errors.Join(refusals, refuseAnonymousData(&s.spec.ServiceSpec, hostname, data))
		}
	}
	return refusals
}

func refuseAnonymousData(spec *swarm.ServiceSpec, hostname string, data []volumespec.AnonymousData) (refusals error) {
	for _, d := range data {
		if isCache(spec.TaskTemplate.ContainerSpec, d.Target) {
			continue
		}
		refusals = errors.Join(refusals, fmt.Errorf("service %s: Swarm would delete its data at %s, which is in an anonymous volume: "+
			"copy %s on %s to a named volume and mount that, or, if it is a cache, run 'docker service update --container-label-add %s=%s %[1]s'",
			spec.Name, d.Target, d.Directory, hostname, volumespec.LabelOnNodeLoss, volumespec.Empty))
	}
	return refusals
}

func isCache(c *swarm.ContainerSpec, target string) bool {
	marksCache := func(labels map[string]string) bool {
		return labels[volumespec.LabelOnNodeLoss] == string(volumespec.Empty)
	}
	return marksCache(c.Labels) || slices.ContainsFunc(c.Mounts, func(m mount.Mount) bool {
		return path.Clean(m.Target) == target && m.VolumeOptions != nil && marksCache(m.VolumeOptions.Labels)
	})
}
