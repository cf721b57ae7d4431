package upgradenote

import (
	"context"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/go-units"

	"shoal/api/client"
	"shoal/api/volumespec"
)

// addBackups finds the volumes whose backups start at finalization, with their sizes.
func (a affected) addBackups(ctx context.Context, manager *client.Client) {
	repositories, err := manager.ListRepositories(ctx)
	if err != nil {
		return
	}
	if len(repositories) == 0 {
		a[hasUnscheduledVolumes] = nil
		return
	}
	volumes, err := manager.ListVolumes(ctx, false)
	if err != nil {
		return
	}
	isCache := findCaches(ctx, manager)
	a[hasUnscheduledVolumes] = namesOf(volumes, func(v volumespec.Volume) (string, bool) {
		size := "size unknown"
		if v.Used != nil {
			size = units.BytesSize(float64(*v.Used))
		}
		hasData := v.Phase == volumespec.Ready && !v.Available && v.Location.IsCopyable()
		return v.Ref + " (" + size + ")", hasData && v.Backups == nil && !isCache[v.Name]
	})
}

// findCaches returns the names of the volumes with volumespec.LabelBackup off, which managers of 1.2.0 do not report.
// What cannot be read only makes the list of volumes longer.
func findCaches(ctx context.Context, manager *client.Client) map[string]bool {
	isCache := map[string]bool{}
	note := func(name string, labels map[string]string) {
		if volumespec.TurnsBackupsOff(labels) {
			isCache[name] = true
		}
	}
	claims, _ := manager.ListClaims(ctx)
	for _, c := range claims {
		note(c.Name, c.Labels)
	}
	services, _ := manager.ListServices(ctx, swarm.ServiceListOptions{})
	for _, s := range services {
		if s.Spec.TaskTemplate.ContainerSpec == nil {
			continue
		}
		for _, m := range s.Spec.TaskTemplate.ContainerSpec.Mounts {
			if m.VolumeOptions != nil {
				note(m.Source, m.VolumeOptions.Labels)
			}
		}
	}
	return isCache
}
