//go:build !linux

package cluster

import (
	"context"
	"errors"
	"fmt"

	"shoal/cli/command"
)

// NoDaemonHint follows the error about an unreachable daemon.
const NoDaemonHint = "the daemon runs only on Linux; set --host or SHOAL_HOST to a running manager"

// DaemonFunc is never called on this platform.
type DaemonFunc = func(context.Context) error

func runDaemon(context.Context, *command.Shell, DaemonFunc, *daemonFlags, *command.Flags) error {
	return errors.New("'shoal daemon' requires Linux; this build contains only the client")
}

func runPreflight(context.Context, *command.Shell, string, string, string) error {
	return errors.New("'shoal preflight' requires Linux; run it on the host that will join the cluster")
}

// ensureDaemon accepts a remote daemon, including one behind a forwarded socket.
func ensureDaemon(_ context.Context, s *command.Shell, _ daemonFlags, f *command.Flags) error {
	h, err := s.ResolveNode()
	if err != nil {
		return err
	}
	if h.Socket() != "" && !answers(h.Socket()) {
		return fmt.Errorf("no daemon is running at %s, and starting one requires Linux; run this command on the node", h.Addr)
	}
	return refuseLocal(f, h)
}
