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
	return nil
}

// SocketAccess checks a value of the socket label that old, which may be nil, does not have already.
// Nodes give the read-only socket to a task with any other value.
func SocketAccess(spec, old *swarm.ContainerSpec) error {
	access := assignment.SocketAccess(spec)
	if slices.Contains([]string{assignment.SocketCluster, assignment.SocketEngine, assignment.SocketAccess(old)}, access) {
		return nil
	}
	return apierr.At("TaskTemplate.ContainerSpec.Labels", apierr.Invalid(
		"ContainerSpec.Labels: %s is %q: use cluster or engine; for a read-only socket, remove the label and add :ro to the mount",
		assignment.SocketLabel, access))
}

// unusedSocketLabel reports whether c has the socket label but mounts no socket.
func unusedSocketLabel(c *swarm.ContainerSpec) bool {
	return assignment.SocketAccess(c) != assignment.SocketCluster &&
		!slices.ContainsFunc(c.Mounts, func(m mount.Mount) bool { return path.Ext(path.Clean(m.Source)) == ".sock" })
}

// socketDirectory returns the directory of the Docker socket, if c mounts it writable, but not the socket itself.
func socketDirectory(c *swarm.ContainerSpec) (dir string) {
	for _, m := range query.Deref(c).Mounts {
		switch source := path.Clean(m.Source); source {
		case "/var/run", "/run":
			if !m.ReadOnly {
				dir = source
			}
		case "/var/run/docker.sock", "/run/docker.sock":
			return ""
		}
	}
	return dir
}
