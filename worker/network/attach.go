package network

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"

	"shoal/core/assignment"
	"shoal/overlay"
	"shoal/worker/engine"
)

// attachTime is how long an attachment may take before the caller is told why
// it does not come. 30s: the engine makes a network in well under one.
const attachTime = 30 * time.Second

// Attach makes the networks of a task ready on this node, engine and kernel, and
// returns what its container is to be connected to. What is not possible yet is
// an ErrUnavailable that says what it waits for.
func (n *Network) Attach(ctx context.Context, t assignment.Task) (engine.Attachment, error) {
	ctx, cancel := context.WithTimeout(ctx, attachTime)
	defer cancel()
	began := time.Now()
	n.forgetRouter(t)
	k, err := n.await(ctx, func(k assignment.Known) string { return missing(t, k, n.cfg.NodeID) })
	if err != nil {
		return engine.Attachment{}, err
	}
	overlays := slices.DeleteFunc(slices.Clone(t.Networks), func(tn assignment.TaskNetwork) bool { return tn.Ingress || tn.Local != nil })
	specs := make([]engine.NetworkSpec, len(overlays))
	for i, tn := range overlays {
		specs[i] = n.spec(k.Networks[tn.NetworkID], k)
	}
	locals, err := n.ready(ctx, specs)
	if err != nil {
		return engine.Attachment{}, err
	}
	var a engine.Attachment
	for i, local := range locals {
		a.Endpoints = append(a.Endpoints, endpoint(local.ID, overlays[i].Addrs, hasIPv6(local.NetworkSpec)))
		if len(a.DNS) == 0 && len(local.Subnets) > 0 {
			a.DNS = []netip.Addr{local.Subnets[0].Gateway}
		}
	}
	others, err := n.localEndpoints(ctx, t)
	if err != nil {
		return engine.Attachment{}, err
	}
	a.Endpoints = append(a.Endpoints, others...)
	if onBridge(t) && len(a.Endpoints) > 0 { // alone, it is the container's network mode
		a.Endpoints = append(a.Endpoints, engine.Endpoint{NetworkID: network.NetworkBridge, Foreign: true})
	}
	if needsGateway(t, k, locals) {
		id, err := n.GatewayReady(ctx)
		if err != nil {
			return engine.Attachment{}, err
		}
		a.Endpoints = append(a.Endpoints, engine.Endpoint{NetworkID: id})
	}
	a.IsInternal = !hasDefaultRoute(t, locals) && !needsGateway(t, k, locals)
	n.metrics.attach.Observe(time.Since(began).Seconds())
	return a, nil
}

// Ready makes a cluster network ready on this node, for a container that is no
// task, and returns the id of the engine's half.
func (n *Network) Ready(ctx context.Context, networkID string) (engineNetworkID string, err error) {
	ctx, cancel := context.WithTimeout(ctx, attachTime)
	defer cancel()
	k, err := n.await(ctx, func(k assignment.Known) string {
		if _, known := k.Networks[networkID]; !known {
			return "network " + networkID
		}
		return ""
	})
	if err != nil {
		return "", err
	}
	locals, err := n.ready(ctx, []engine.NetworkSpec{n.spec(k.Networks[networkID], k)})
	if err != nil {
		return "", err
	}
	return locals[0].ID, nil
}

// GatewayReady is Ready for the gateway network of this node.
func (n *Network) GatewayReady(ctx context.Context) (engineNetworkID string, err error) {
	ctx, cancel := context.WithTimeout(ctx, attachTime)
	defer cancel()
	k, err := n.await(ctx, func(k assignment.Known) string {
		if len(k.Peers[n.cfg.NodeID].Mesh) == 0 {
			return "the mesh subnet of this node"
		}
		return ""
	})
	if err != nil {
		return "", err
	}
	locals, err := n.ready(ctx, []engine.NetworkSpec{n.gateway(k)})
	if err != nil {
		return "", err
	}
	return locals[0].ID, nil
}

// await returns what is known once nothing is lacking any more.
func (n *Network) await(ctx context.Context, lacking func(assignment.Known) string) (assignment.Known, error) {
	for {
		n.mu.Lock()
		k, changed := n.effectiveLocked(), n.changed
		n.mu.Unlock()
		what := lacking(k)
		if what == "" {
			return k, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return k, fmt.Errorf("waiting for the managers to send %s: %w: %w", what, errdefs.ErrUnavailable, ctx.Err())
		}
	}
}

// ready makes these networks and waits until the data plane has them.
func (n *Network) ready(ctx context.Context, specs []engine.NetworkSpec) ([]engine.Network, error) {
	locals, err := n.ensure(ctx, specs)
	if err != nil {
		return nil, err
	}
	_, generation, _ := n.newest()
	if err := n.inEffect(ctx, generation); err != nil {
		return nil, fmt.Errorf("failed to configure node networking: %w: %w", errdefs.ErrUnavailable, err)
	}
	return locals, nil
}

func (n *Network) spec(cn assignment.Network, k assignment.Known) engine.NetworkSpec {
	return networkSpec(cn, n.cfg.ClusterID, n.defaultMTU(k, cn.Encrypted), n.cfg.IPv6)
}

func (n *Network) gateway(k assignment.Known) engine.NetworkSpec {
	return gatewaySpec(k.Peers[n.cfg.NodeID], n.cfg.ClusterID, n.defaultMTU(k, false))
}

// defaultMTU is that of a network on this node, unless the user has set one.
func (n *Network) defaultMTU(k assignment.Known, encrypted bool) int {
	self := k.Peers[n.cfg.NodeID].Addr
	return fit(k.Config, n.underlayMTU(self), self, encrypted)
}

// underlay is the MTU of the link that has an address of this node.
type underlay struct {
	addr netip.Addr
	mtu  int
}

// underlayMTU looks for the link once: on a host with many containers that
// takes a while.
func (n *Network) underlayMTU(addr netip.Addr) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.underlay.mtu == 0 || n.underlay.addr != addr {
		n.underlay = underlay{addr, overlay.UnderlayMTU(addr)}
	}
	return n.underlay.mtu
}
