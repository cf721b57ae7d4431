package executor

import (
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/gitspec"
	"shoal/core/assignment"
	"shoal/worker/engine"
)

// tokenSockets extends Sockets with one whose callers have only the rights of their tokens.
type tokenSockets interface {
	TokenSocket() (string, error)
}

// isGitSource relies on a label that only admins can set.
func isGitSource(t assignment.Task) bool {
	return hooksOf(t).SelfImage && t.Spec.ServiceLabels[gitspec.Label] != ""
}

// mountSourceSocket connects the task of a Git source to its node. The socket comes from
// the node, like the program that uses it, so that the leader's version does not matter.
func (e *Executor) mountSourceSocket(t assignment.Task, s *engine.Spec) error {
	sockets, isSupported := e.cfg.Sockets.(tokenSockets)
	if !isSupported || !isGitSource(t) {
		return nil
	}
	source, err := sockets.TokenSocket()
	if err != nil {
		return fmt.Errorf("mount %s: %w", gitspec.Socket, err)
	}
	host := s.HostConfig
	host.Mounts = append(slices.Clone(host.Mounts), mount.Mount{Type: mount.TypeBind, Source: source, Target: gitspec.Socket, ReadOnly: true})
	host.SecurityOpt = append(slices.Clone(host.SecurityOpt), "label=disable") // SELinux keeps containers from the sockets of daemons
	return nil
}
