package migrate

import (
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

func TestAnonymousDataIsRefusedUnlessItIsACache(t *testing.T) {
	cache := map[string]string{volumespec.LabelOnNodeLoss: string(volumespec.Empty)}
	cacheAt := func(target string) []mount.Mount {
		return []mount.Mount{{Type: mount.TypeVolume, Target: target, VolumeOptions: &mount.VolumeOptions{Labels: cache}}}
	}
	for name, c := range map[string]struct {
		container swarm.ContainerSpec
		isRefused bool
	}{
		"an image's VOLUME":       {isRefused: true},
		"a cache at another path": {container: swarm.ContainerSpec{Mounts: cacheAt("/other")}, isRefused: true},
		"a label on the mount":    {container: swarm.ContainerSpec{Mounts: cacheAt("/data/")}},
		"a container label":       {container: swarm.ContainerSpec{Labels: cache}},
	} {
		spec := swarm.ServiceSpec{TaskTemplate: swarm.TaskSpec{ContainerSpec: &c.container}}
		err := refuseAnonymousData(&spec, "h1", []volumespec.AnonymousData{{Target: "/data"}})
		if (err != nil) != c.isRefused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
