package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
)

// pingTimeout ends the wait on a socket that systemd keeps open for a stopped engine.
const pingTimeout = 5 * time.Second

// Signaled reports whether the exit code is one that a restart of the engine or the host
// leaves. An engine ends containers with SIGTERM or SIGKILL when it stops, and records 255
// for those that it finds dead when it starts.
func (c *Container) Signaled() bool {
	const killed, terminated, unknown = 137, 143, 255
	return !c.OOMKilled && (c.ExitCode == killed || c.ExitCode == terminated || c.ExitCode == unknown)
}

// stopping reports whether the engine is shutting down. It then accepts no new connections,
// but can still serve open ones.
func (e *Engine) stopping(ctx context.Context) bool {
	cli, err := e.dial()
	if err != nil {
		return false
	}
	defer cli.Close() //nolint:errcheck // only idle connections
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	_, err = cli.Ping(ctx)
	return err != nil
}

// blameShutdown is kind for a request that can fail because the engine is shutting down. Such a
// request may be repeated when the engine is back.
func (e *Engine) blameShutdown(ctx context.Context, err error) error {
	err = kind(err)
	if err == nil || ctx.Err() != nil || errdefs.IsUnavailable(err) || !e.stopping(ctx) {
		return err
	}
	return fmt.Errorf("%w: the engine is shutting down: %s", errdefs.ErrUnavailable, err.Error())
}
