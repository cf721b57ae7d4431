package executor

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/worker/engine"
)

// Sockets serves the node's API to tasks that mount the Docker socket.
type Sockets interface {
	// Substitute returns the socket to mount in place of a bind mount's source, or
	// "" if the source is not a Docker socket.
	Substitute(source string, readOnly bool) (string, error)
	// Covers returns the mounts that leave only read-only sockets in the directory that a bind mount has.
	Covers(m mount.Mount) ([]mount.Mount, error)
	// Reconnect replaces a mount in the container of a process if it refers to a
	// substitute from before the daemon restarted. It ignores other mounts.
	Reconnect(pid int, source, target string) error
}

// withSockets points the task's mounts of the Docker socket at the node's API. A read-only mount gets the
// read-only socket whatever the label says, because the kernel does not restrict the use of a socket.
func (e *Executor) withSockets(t assignment.Task, s engine.Spec) (engine.Spec, error) {
	access := assignment.SocketAccess(t.Spec.Task.ContainerSpec)
	isRestricted := access != assignment.SocketCluster && access != assignment.SocketEngine // an unknown value may be a restriction
	switch {
	case e.cfg.Sockets == nil && isRestricted:
		return s, apierr.Precondition("a read-only Docker socket is not available on this node")
	case e.cfg.Sockets == nil:
		return s, nil
	}
	host := *s.HostConfig
	host.Mounts = slices.Clone(host.Mounts)
	for i, m := range host.Mounts {
		readOnly := m.ReadOnly || isRestricted
		keepsEngine := access == assignment.SocketEngine && !readOnly
		if m.Type != mount.TypeBind || keepsEngine {
			continue
		}
		source, err := e.cfg.Sockets.Substitute(m.Source, readOnly)
		if err != nil {
			return s, fmt.Errorf("mount %s: %w", m.Source, err)
		}
		if source != "" {
			host.Mounts[i] = mount.Mount{Type: mount.TypeBind, Source: source, Target: m.Target, ReadOnly: readOnly}
		}
	}
	s.HostConfig = &host
	return s, e.coverSockets(&host)
}

// coverSockets gives the read-only socket to a task that mounts a directory with the Docker socket read-only.
func (e *Executor) coverSockets(host *container.HostConfig) error {
	own := slices.Clone(host.Mounts)
	for i, m := range own {
		isShared := m.BindOptions != nil && slices.Contains([]mount.Propagation{mount.PropagationShared, mount.PropagationRShared}, m.BindOptions.Propagation)
		needsShared := isShared && canMount(host) // and it could remove a cover
		if m.Type != mount.TypeBind || !m.ReadOnly || runspec.Unmounted(m.Target) || needsShared {
			continue
		}
		covers, err := e.cfg.Sockets.Covers(m)
		if err != nil {
			return fmt.Errorf("mount %s: %w", m.Source, err)
		}
		covers = slices.DeleteFunc(covers, func(c mount.Mount) bool { return isReplaced(c.Target, m, own) })
		if isShared && len(covers) > 0 { // otherwise they would cover the host's sockets too
			options := *m.BindOptions
			options.Propagation = mount.PropagationRSlave
			host.Mounts[i].BindOptions = &options
		}
		host.Mounts = append(host.Mounts, covers...)
	}
	return nil
}

func canMount(host *container.HostConfig) bool {
	return host.Privileged || assignment.AddsLinuxCapability(host.CapAdd, "SYS_ADMIN")
}

// isReplaced reports whether a mount inside outer provides target instead.
func isReplaced(target string, outer mount.Mount, mounts []mount.Mount) bool {
	return slices.ContainsFunc(mounts, func(m mount.Mount) bool {
		inner := path.Clean(m.Target)
		return len(inner) > len(path.Clean(outer.Target)) && strings.HasPrefix(target+"/", inner+"/")
	})
}

// reconnectSockets gives a running task the sockets of this daemon process. If that
// fails, the container counts as unhealthy, so that the task is replaced.
func (e *Executor) reconnectSockets(o order, c *engine.Container) {
	if e.cfg.Sockets == nil || !running(c) || o.status.State.Terminal() || o.task.Desired >= taskstate.Shutdown {
		return
	}
	for target, source := range c.Sockets {
		if err := e.cfg.Sockets.Reconnect(c.PID, source, target); err != nil {
			e.log.Warn("failed to reconnect a mounted socket; replacing the task", "task", o.qualified(), "target", target, "error", err)
			c.Health = engine.Unhealthy
		}
	}
}
