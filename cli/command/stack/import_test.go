package stack

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/cli/command"
)

func TestSwarmImportWarnsAboutLocalData(t *testing.T) {
	for _, tt := range []struct {
		mount mount.Mount
		warns bool
	}{
		{mount.Mount{Type: mount.TypeVolume, Source: "shop_data"}, true},
		{mount.Mount{Type: mount.TypeBind, Source: "/srv"}, true},
		{mount.Mount{Type: mount.TypeVolume}, false},
		{mount.Mount{Type: mount.TypeTmpfs}, false},
	} {
		var db stackspec.Service
		db.Name = "shop_db"
		db.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Mounts: []mount.Mount{tt.mount}}
		var stderr strings.Builder
		s := &command.Shell{Err: &stderr}
		warnNotImported(s, stackspec.Spec{Services: []stackspec.Service{db}})
		if got := strings.Contains(stderr.String(), "service shop_db: the data in "+tt.mount.Source); got != tt.warns {
			t.Errorf("%+v: stderr %q, want a warning: %t", tt.mount, stderr.String(), tt.warns)
		}
	}
}
