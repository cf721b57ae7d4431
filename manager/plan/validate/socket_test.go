package validate

import (
	"cmp"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
)

func TestSocketLabel(t *testing.T) {
	for _, c := range []struct{ container, before, service, source, refusal, warning string }{
		{container: "read-only", before: "read-only", source: "/var/run/docker.sock"},
		{container: "engine", service: "engine", source: "/var/run/docker.sock"},
		{container: "read-only", source: "/var/run/docker.sock", refusal: "add :ro to the mount"},
		{service: "read-only", source: "/var/run/docker.sock", refusal: "is a container label"},
		{container: "engine", source: "/var/run", warning: "not its directory"},
		{source: "/var/run/", warning: "only the node's engine"},
		{source: "/run", warning: "only the node's engine"},
		{source: "/run/udev"},
	} {
		spec := &swarm.ServiceSpec{TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{
			Labels: map[string]string{assignment.SocketLabel: c.container},
			Mounts: []mount.Mount{{Type: mount.TypeBind, Source: c.source, Target: c.source}},
		}}}
		if c.service != "" {
			spec.Labels = map[string]string{assignment.SocketLabel: c.service}
		}
		old := &swarm.ContainerSpec{Labels: map[string]string{assignment.SocketLabel: c.before}}
		err := cmp.Or(validateSocketLabel(spec), SocketAccess(spec.TaskTemplate.ContainerSpec, old))
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: %v", c, err)
		}
		if got := strings.Join(ServiceWarnings(spec), "\n"); (got == "") != (c.warning == "") || !strings.Contains(got, c.warning) {
			t.Errorf("%+v: warnings %q", c, got)
		}
	}
}
