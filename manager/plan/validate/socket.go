package validate

import (
	"path"
	"slices"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
)

// validateSocketLabel refuses mistakes that would grant more access than intended.
func validateSocketLabel(spec *swarm.ServiceSpec) error {
	access := assignment.SocketAccess(spec.TaskTemplate.ContainerSpec)
	if value, set := spec.Labels[assignment.SocketLabel]; set && value != access {
		return apierr.At("Labels", apierr.Invalid(
			"Labels: %s is a container label: set it with --container-label, or under labels instead of deploy.labels", assignment.SocketLabel))
	}
	if !slices.Contains([]string{assignment.SocketCluster, assignment.SocketReadOnly, assignment.SocketEngine}, access) {
		return apierr.At("TaskTemplate.ContainerSpec.Labels",
			apierr.Invalid("ContainerSpec.Labels: %s is %q: use cluster, read-only or engine", assignment.SocketLabel, access))
	}
	return nil
}

// unusedSocketLabel reports whether c has the socket label but mounts no socket.
func unusedSocketLabel(c *swarm.ContainerSpec) bool {
	return assignment.SocketAccess(c) != assignment.SocketCluster &&
		!slices.ContainsFunc(c.Mounts, func(m mount.Mount) bool { return path.Ext(path.Clean(m.Source)) == ".sock" })
}

// socketDirectory returns the directory of the Docker socket, if c mounts it but not the socket itself.
func socketDirectory(c *swarm.ContainerSpec) (dir string) {
	for _, m := range query.Deref(c).Mounts {
		switch source := path.Clean(m.Source); source {
		case "/var/run", "/run":
			dir = source
		case "/var/run/docker.sock", "/run/docker.sock":
			return ""
		}
	}
	return dir
}
