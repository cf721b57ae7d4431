package network

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/wakeup"
	"shoal/worker/engine"
)

// The engine allows no labels on a network that has its configuration from another,
// so the name says which cluster network a node-local one belongs to: NAME.shoal-ID.
const localInfix = ".shoal-"

var localName = regexp.MustCompile(`^(.+)` + regexp.QuoteMeta(localInfix) + `([0-9a-z]{25})$`)

// ParseLocalName returns the name and ID of the swarm-scoped bridge, macvlan or ipvlan
// network that a network of the engine implements. They are empty for any other.
func ParseLocalName(engineName string) (name, id string) {
	if m := localName.FindStringSubmatch(engineName); m != nil {
		return m[1], m[2]
	}
	return "", ""
}

func localSpec(tn assignment.TaskNetwork) engine.NetworkSpec {
	l := tn.Local
	o := &network.CreateOptions{Driver: l.Driver}
	if l.ConfigFrom != "" {
		o.ConfigFrom = &network.ConfigReference{Network: l.ConfigFrom}
	} else {
		o.Options, o.Internal, o.EnableIPv6 = l.Options, l.Internal, &l.IPv6
		o.IPAM = &network.IPAM{Driver: "default", Config: l.Pools}
	}
	return engine.NetworkSpec{Name: l.Name + localInfix + tn.NetworkID, Options: o}
}

// localEndpoints creates the node-local networks of a task and returns its places on them.
func (n *Network) localEndpoints(ctx context.Context, t assignment.Task) (endpoints []engine.Endpoint, err error) {
	for _, tn := range t.Networks {
		if tn.Local == nil {
			continue
		}
		id, err := n.ensureLocal(ctx, tn)
		if err != nil {
			return nil, err
		}
		addrs, err := n.localAddrs(ctx, t, tn, id)
		if err != nil {
			return nil, fmt.Errorf("get an address on network %s: %w", tn.Local.Name, err)
		}
		ep := endpoint(id, addrs, true)
		// As on Swarm, this network has the default route. But the engine publishes
		// ports only on the network that has it, and only if that is a bridge.
		ep.Foreign, ep.Priority = true, 1
		if t.Spec.HasHostPorts() && tn.Local.Driver != "bridge" {
			ep.Priority = -1
		}
		endpoints = append(endpoints, ep)
	}
	return endpoints, nil
}

// localAddrs completes a task's addresses from the range of this node's config-only network. The leader chooses
// them, because other nodes may have the same range. A task that restarts, maybe without a leader, keeps what it has.
func (n *Network) localAddrs(ctx context.Context, t assignment.Task, tn assignment.TaskNetwork, engineID string) ([]netip.Prefix, error) {
	hasStarted := t.Status.State > taskstate.Ready
	if tn.Local.ConfigFrom == "" || hasStarted || n.cfg.RequestAddresses == nil {
		return tn.Addrs, nil
	}
	config, err := n.cfg.Engine.InspectNetwork(ctx, tn.Local.ConfigFrom)
	if err != nil || len(config.LANSubnets) == 0 {
		return tn.Addrs, err
	}
	local, err := n.cfg.Engine.InspectNetwork(ctx, engineID)
	if err != nil {
		return nil, err
	}
	request := assignment.AddressRequest{TaskID: t.ID, NetworkID: tn.NetworkID, InUse: local.Addrs}
	for _, s := range config.LANSubnets {
		request.Pools = append(request.Pools, assignment.AddressPool{Subnet: s.Prefix, Range: s.Range, Gateway: s.Gateway, Reserved: s.Reserved})
	}
	addrs, err := n.cfg.RequestAddresses(ctx, request)
	if len(addrs) == 0 {
		return tn.Addrs, err
	}
	return addrs, err
}

func (n *Network) ensureLocal(ctx context.Context, tn assignment.TaskNetwork) (id string, err error) {
	if err := n.engine.Acquire(ctx, parts); err != nil {
		return "", err
	}
	defer n.engine.Release(parts)
	list, err := n.cfg.Engine.Networks(ctx, "", "")
	if err != nil {
		return "", fmt.Errorf("list networks of the engine: %w", err)
	}
	s, from := localSpec(tn), tn.Local.ConfigFrom
	if i := slices.IndexFunc(list, func(have engine.Network) bool { return have.Name == s.Name }); i >= 0 {
		return list[i].ID, nil
	}
	if from != "" && !slices.ContainsFunc(list, func(have engine.Network) bool { return have.Name == from || have.ID == from }) {
		return "", errdefs.ErrFailedPrecondition.WithMessage(fmt.Sprintf(
			"network %s needs the config-only network %s, which this node does not have: run 'docker network create --config-only ... %[2]s' on it, or constrain the service to other nodes",
			tn.Local.Name, from))
	}
	// A removed network may still have the subnet or the parent interface.
	if err := removeLocals(ctx, n.removeNetwork, list, n.localNeeded); err != nil {
		return "", err
	}
	if id, err = n.createNetwork(ctx, s); err != nil {
		return "", fmt.Errorf("create %s network %s on the engine: %w", tn.Local.Driver, tn.Local.Name, err)
	}
	return id, nil
}

// setLocals records the node-local networks of the tasks that have not ended.
func (n *Network) setLocals(tasks []assignment.Task) {
	needed := map[string]bool{}
	for _, t := range tasks {
		for _, tn := range t.Networks {
			if tn.Local != nil && !t.Status.State.Terminal() {
				needed[tn.NetworkID] = true
			}
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !maps.Equal(n.locals, needed) {
		n.locals = needed
		wakeup.Send(n.tidy)
	}
}

func (n *Network) localNeeded(id string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.complete || n.locals[id]
}

// sweepLocals removes the node-local networks that no task needs. The caller holds n.engine.
func sweepLocals(ctx context.Context, eng Engine, remove removeFunc, needed func(id string) bool) error {
	list, err := eng.Networks(ctx, "", "")
	if err != nil {
		return fmt.Errorf("list networks of the engine: %w", err)
	}
	return removeLocals(ctx, remove, list, needed)
}

type removeFunc func(ctx context.Context, id string) error

func removeLocals(ctx context.Context, remove removeFunc, list []engine.Network, needed func(id string) bool) (err error) {
	for _, have := range list {
		if _, id := ParseLocalName(have.Name); id == "" || needed(id) {
			continue
		}
		if failure := remove(ctx, have.ID); failure != nil && !errdefs.IsNotFound(failure) && !errdefs.IsFailedPrecondition(failure) {
			err = errors.Join(err, fmt.Errorf("remove network %s of the engine: %w", have.Name, failure))
		}
	}
	return err
}

// onBridge reports whether a task is on the engine's default bridge.
func onBridge(t assignment.Task) bool {
	return t.Spec != nil && slices.ContainsFunc(t.Spec.Task.Networks, func(n swarm.NetworkAttachmentConfig) bool { return n.Target == network.NetworkBridge })
}
