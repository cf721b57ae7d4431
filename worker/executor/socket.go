package executor

import (
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/mount"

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
	return s, nil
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
