package validate

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
)

func TestSocketLabel(t *testing.T) {
	for _, c := range []struct{ container, service, source, refusal, warning string }{
		{container: "read-only", source: "/var/run/docker.sock"},
		{container: "engine", service: "engine", source: "/var/run/docker.sock"},
		{container: "readonly", source: "/var/run/docker.sock", refusal: "use cluster, read-only or engine"},
		{service: "read-only", source: "/var/run/docker.sock", refusal: "is a container label"},
		{container: "read-only", source: "/var/run", warning: "not its directory"},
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
		if err := validateSocketLabel(spec); (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: %v", c, err)
		}
		if got := strings.Join(ServiceWarnings(spec), "\n"); (got == "") != (c.warning == "") || !strings.Contains(got, c.warning) {
			t.Errorf("%+v: warnings %q", c, got)
		}
	}
}
