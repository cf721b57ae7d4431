package gitsync

import (
	"path/filepath"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

func TestMountsOfSubmodulesAreRefused(t *testing.T) {
	dir := t.TempDir()
	for source, isRefused := range map[string]bool{"site/theme": true, "site/theme/a.css": true, "site": true, ".": true, "site/themes": false, "..": false} {
		var service stackspec.Service
		service.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Mounts: []mount.Mount{{Type: mount.TypeBind, Source: filepath.Join(dir, source)}}}
		if err := checkSubmodules(dir, []string{"site/theme"}, []stackspec.Service{service}); (err != nil) != isRefused {
			t.Errorf("a mount of %s: %v", source, err)
		}
	}
}
