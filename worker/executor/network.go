package executor

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/overlay"
	"shoal/overlay/sandbox"
	"shoal/worker/engine"
)

// configured completes the networking of a running container, and replaces its
// addresses on the gateway network with those in the routing mesh.
func (e *Executor) configured(ctx context.Context, o order, c *engine.Container) (*engine.Container, error) {
	if e.cfg.Configure == nil || len(o.task.Networks) == 0 || !o.ownsNetwork() || !running(c) ||
		o.status.State.Terminal() || o.task.Desired >= taskstate.Shutdown {
		return c, nil
	}
	o.task.Status = o.status
	addrs, err := e.cfg.Configure(o.task, c)
	if errdefs.IsUnavailable(err) {
		if exited := e.awaitExit(ctx, c.ID); exited != nil {
			return exited, nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("connecting container to the routing mesh failed: %w", err)
	}
	c.Addrs = map[string][]netip.Addr{overlay.MeshBridge: addrs}
	return c, nil
}

// lostIngress reports whether another program has deleted the ingress interface of a
// container. The next inspection creates it again.
func (e *Executor) lostIngress(m *member) bool {
	return e.cfg.Configure != nil && running(m.container) && slices.ContainsFunc(m.status.Addrs, sandbox.Missing)
}

// awaitExit returns the container once the engine has noticed that its process
// is gone, or nil if that does not happen soon.
func (e *Executor) awaitExit(ctx context.Context, id string) *engine.Container {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	wait := backoff.Backoff{Min: 20 * time.Millisecond, Max: 200 * time.Millisecond}
	for wait.Wait(ctx) == nil {
		if c, err := e.cfg.Engine.Inspect(ctx, id); err == nil && !running(c) {
			return c
		}
	}
	return nil
}

// startOrRecreate starts a container, and creates it again if it or its network
// is gone: docker system prune removes both while a task waits to start.
func (e *Executor) startOrRecreate(ctx context.Context, o order) (*engine.Container, error) {
	c, err := e.startWithGroup(ctx, o)
	if !errdefs.IsNotFound(err) {
		return c, err
	}
	if _, err := e.slotted(ctx, o, makeTime, e.remove); err != nil {
		return nil, err
	}
	if c, err = e.prepare(ctx, o); err != nil {
		return nil, err
	}
	o.id = c.ID
	o.labels = c.Labels
	return e.startWithGroup(ctx, o)
}

func (e *Executor) startWithGroup(ctx context.Context, o order) (*engine.Container, error) {
	if err := e.fillImageVolumes(ctx, o); err != nil {
		return nil, err
	}
	if err := e.setGroup(ctx, o); err != nil {
		return nil, err
	}
	return e.slotted(ctx, o, makeTime, e.start)
}
