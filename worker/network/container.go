package network

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/wakeup"
	"shoal/overlay"
	"shoal/overlay/sandbox"
	"shoal/overlay/source"
	"shoal/worker/engine"
)

// CustomDNSLabel marks a standalone container that has --dns servers. Its value
// is the IDs of the container's attachments, separated by commas.
const CustomDNSLabel = "shoal.attachment.dns"

// Containers reads the containers of an engine that runs on this host.
type Containers interface {
	Inspect(ctx context.Context, id string) (*engine.Container, error)
	List(ctx context.Context, label, value string) ([]engine.Summary, error)
}

// Configure completes the networking of a task's running container and returns
// its routing mesh addresses. It is idempotent.
func (n *Network) Configure(t assignment.Task, c *engine.Container) ([]netip.Addr, error) {
	k := n.effective()
	mesh := k.Peers[n.cfg.NodeID].Mesh
	if len(mesh) == 0 {
		return nil, fmt.Errorf("waiting for the mesh subnet of this node: %w", errdefs.ErrUnavailable)
	}
	// A gateway network created at feature level 1 assigns mesh addresses itself.
	var addrs []netip.Addr
	if have := c.Addrs[overlay.MeshBridge]; slices.ContainsFunc(have, mesh[0].Contains) {
		addrs = have
	}
	err := n.inSandbox(k, c, func(s *sandbox.Sandbox) (err error) {
		if addrs == nil && publishes(t) {
			addrs, err = s.Publish(n.ingress(k, t, c))
		}
		return err
	})
	// A task that has changed its own interfaces, or is exiting, keeps its status.
	// So does one that was running before it got a route, if the node has no mesh address left.
	if err != nil && (!publishes(t) || routesOnly(t) && t.Status.State == taskstate.Running && len(t.Status.Addrs) == 0) {
		return addrs, nil
	}
	if err != nil && len(t.Status.Addrs) > 0 && t.Status.PID == c.PID {
		return t.Status.Addrs, nil
	}
	return addrs, err
}

func publishes(t assignment.Task) bool {
	return slices.ContainsFunc(t.Networks, func(n assignment.TaskNetwork) bool { return n.Ingress })
}

func routesOnly(t assignment.Task) bool {
	return slices.ContainsFunc(t.Networks, func(n assignment.TaskNetwork) bool { return n.RoutesOnly })
}

func (n *Network) ingress(k assignment.Known, t assignment.Task, c *engine.Container) sandbox.Ingress {
	self := k.Peers[n.cfg.NodeID]
	in := sandbox.Ingress{Subnets: self.Mesh, Egress: len(c.Addrs[overlay.MeshBridge]) == 0 && !onExternalNetwork(t, k) && !hasLocalRoute(t)}
	if !overlay.HasIPv6() || n.gateway(k).MTU < overlay.MinIPv6MTU {
		in.Subnets = self.Mesh[:1]
	}
	if routesOnly(t) {
		in.Subnets, in.Egress, in.Clients = self.Mesh[:1], false, k.Config.Pool
	}
	in.Avoid = n.recentlyReleased()
	in.Previous = k.Endpoints[t.ID].Mesh
	// Other nodes may still send to the address of a task that has just exited.
	for _, e := range k.Endpoints {
		if e.NodeID == self.NodeID && e.ID != t.ID {
			in.Reserved = append(in.Reserved, e.Mesh...)
		}
	}
	return in
}

// inSandbox corrects the container's overlay interfaces, records their addresses and then calls f. The
// engine cannot change the MTU of a network, and from 28.0 to 29.2 it ignores
// the MAC address in network connect.
func (n *Network) inSandbox(k assignment.Known, c *engine.Container, f func(*sandbox.Sandbox) error) error {
	addrs := slices.Concat(slices.Collect(maps.Values(c.Addrs))...)
	if len(addrs) == 0 {
		return fmt.Errorf("container %s has no address: %w", c.Name, errdefs.ErrUnavailable)
	}
	s, err := sandbox.Open(c.PID, addrs[0])
	if err != nil {
		return err
	}
	defer s.Close()
	for _, cn := range k.Networks {
		if own := addrsOn(cn, addrs); len(own) > 0 && own[0].Is4() {
			mac := overlay.EndpointMAC(own[0])
			alias := func(old string) string {
				return source.NextAlias(old, source.Alias(mac[:], own), n.isEarlierRouter(own))
			}
			err = errors.Join(err, s.SetLink(own[0], n.spec(cn, k).MTU, mac[:]), s.SetHostAlias(own[0], alias))
		}
	}
	if err = errors.Join(err, f(s)); err != nil && s.Exited() {
		return fmt.Errorf("container %s has exited: %w", c.Name, errdefs.ErrUnavailable)
	}
	return err
}

// addrsOn returns those of addrs that are in a network's subnets, IPv4 first.
func addrsOn(cn assignment.Network, addrs []netip.Addr) (on []netip.Addr) {
	for _, a := range addrs {
		if slices.ContainsFunc(cn.Pools, func(p assignment.Pool) bool { return p.Subnet.Contains(a) }) {
			on = append(on, a)
		}
	}
	slices.SortFunc(on, netip.Addr.Compare)
	return on
}

// SetTasks records the settings of this node's tasks that the data plane needs.
func (n *Network) SetTasks(tasks []assignment.Task) {
	n.setOptions(&n.taskOptions, optionsOf(tasks))
	n.setLocals(tasks)
	n.noteRouters(tasks)
	for _, t := range tasks {
		if t.Status.State.Terminal() { // the executor does not report a task that the managers have given up
			n.SetTaskState(t.ID, t.Status.State)
		}
	}
}

func optionsOf(tasks []assignment.Task) map[string]assignment.LocalOptions {
	options := map[string]assignment.LocalOptions{}
	for _, t := range tasks {
		if t.Spec == nil || len(t.Networks) == 0 {
			continue
		}
		c := t.Spec.Task.ContainerSpec
		o := assignment.LocalOptions{HostPorts: t.Spec.HasHostPorts(), CustomDNS: c != nil && c.DNSConfig != nil && len(c.DNSConfig.Nameservers) > 0}
		if o != (assignment.LocalOptions{}) {
			options[t.ID] = o
		}
	}
	return options
}

func (n *Network) setOptions(field *map[string]assignment.LocalOptions, options map[string]assignment.LocalOptions) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !maps.Equal(*field, options) {
		*field = options
		n.renewLocked()
	}
}

// HostChanged makes networks and running containers follow the underlay's MTU.
func (n *Network) HostChanged() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.underlay = underlay{}
	wakeup.Send(n.tidy)
}

// SyncContainers configures the standalone containers on cluster networks, and
// the tasks too if the MTU has changed. It returns when that is in effect.
func (n *Network) SyncContainers(ctx context.Context) error {
	return n.syncContainers(ctx, true)
}

type defaultMTUs struct{ plain, encrypted int }

// syncContainers does nothing unless standalone is set or the MTU has changed.
func (n *Network) syncContainers(ctx context.Context, standalone bool) error {
	if n.cfg.Containers == nil {
		return nil
	}
	n.syncing.Lock()
	defer n.syncing.Unlock()
	k := n.effective()
	mtu := defaultMTUs{plain: n.defaultMTU(k, false), encrypted: n.defaultMTU(k, true)}
	resized := mtu != n.syncedMTU
	if !resized && (!standalone || !hasAttachment(k, n.cfg.NodeID, "")) {
		return nil
	}
	if err := errors.Join(n.readCustomDNS(ctx, k), n.correctInterfaces(ctx, k, resized)); err != nil {
		return fmt.Errorf("configure containers: %w", err)
	}
	n.syncedMTU = mtu
	_, generation, _ := n.newest()
	return n.inEffect(ctx, generation)
}

func (n *Network) readCustomDNS(ctx context.Context, k assignment.Known) error {
	list, err := n.cfg.Containers.List(ctx, CustomDNSLabel, "")
	if err != nil {
		return err
	}
	options := map[string]assignment.LocalOptions{}
	names := map[string]bool{}
	for _, c := range list {
		names[c.Name] = true
		for id := range strings.SplitSeq(c.Labels[CustomDNSLabel], ",") {
			options[id] = assignment.LocalOptions{CustomDNS: true}
		}
	}
	// The label lacks the attachments that were replaced after the container was created.
	for _, e := range k.Endpoints {
		if e.NodeID == n.cfg.NodeID && e.ServiceID == "" && names[e.Name] {
			options[e.ID] = assignment.LocalOptions{CustomDNS: true}
		}
	}
	n.setOptions(&n.attachmentOptions, options)
	return nil
}

func (n *Network) correctInterfaces(ctx context.Context, k assignment.Known, tasksToo bool) error {
	ids, err := n.runningContainers(ctx, func(networkID string) bool { return tasksToo || hasAttachment(k, n.cfg.NodeID, networkID) })
	if !tasksToo {
		for _, e := range k.Endpoints {
			delete(ids, e.ContainerID)
		}
	}
	for id := range ids {
		c, failure := n.cfg.Containers.Inspect(ctx, id)
		if failure == nil {
			failure = n.inSandbox(k, c, func(*sandbox.Sandbox) error { return nil })
		}
		if !errdefs.IsNotFound(failure) && !errdefs.IsUnavailable(failure) { // else it has exited
			err = errors.Join(err, failure)
		}
	}
	return err
}

// runningContainers returns the IDs of the containers on the selected overlays.
func (n *Network) runningContainers(ctx context.Context, selected func(networkID string) bool) (map[string]bool, error) {
	list, err := n.cfg.Engine.Networks(ctx, NetworkLabel, "")
	ids := map[string]bool{}
	for _, local := range list {
		if !selected(local.Labels[NetworkLabel]) {
			continue
		}
		switch got, err := n.cfg.Engine.InspectNetwork(ctx, local.ID); {
		case err == nil:
			for _, id := range got.Containers {
				ids[id] = true
			}
		case !errdefs.IsNotFound(err):
			return ids, err
		}
	}
	return ids, err
}

// hasAttachment reports whether a standalone container of a node, running or
// not, is on a network, or on any if networkID is empty.
func hasAttachment(k assignment.Known, nodeID, networkID string) bool {
	on := func(at assignment.EndpointNetwork) bool { return networkID == "" || at.NetworkID == networkID }
	for _, e := range k.Endpoints {
		if e.NodeID == nodeID && e.ServiceID == "" && slices.ContainsFunc(e.Networks, on) {
			return true
		}
	}
	return false
}
