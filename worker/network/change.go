package network

import (
	"context"
	"time"

	"shoal/worker/engine"
)

// changeTimeout limits one request that creates or removes an engine network.
const changeTimeout = 2 * time.Minute

// change sends a request that modifies the engine's networks, and waits for the
// response even if the caller gives up. The engine completes a cancelled request
// anyway, and meanwhile holds the subnet without listing the network. If the
// lock were released then, the next caller would fail on an invisible conflict.
func (n *Network) change(ctx context.Context, request func(context.Context) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), changeTimeout)
	defer cancel()
	defer context.AfterFunc(n.running, cancel)()
	return request(ctx)
}

func (n *Network) createNetwork(ctx context.Context, s engine.NetworkSpec) (id string, err error) {
	err = n.change(ctx, func(ctx context.Context) (err error) {
		id, err = n.cfg.Engine.CreateNetwork(ctx, s)
		return err
	})
	return id, err
}

func (n *Network) removeNetwork(ctx context.Context, id string) error {
	return n.change(ctx, func(ctx context.Context) error { return n.cfg.Engine.RemoveNetwork(ctx, id) })
}
