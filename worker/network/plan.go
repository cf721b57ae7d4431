package network

import (
	"cmp"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"shoal/core/assignment"
	"shoal/overlay"
	"shoal/worker/engine"
)

// fit is the MTU of a network over an underlay that lets packets of this size
// through, from an address of this family.
func fit(c assignment.FabricConfig, underlay int, addr netip.Addr, encrypted bool) int {
	return overlay.EffectiveMTU(c, assignment.Network{Encrypted: encrypted}, underlay, addr)
}

// networkSpec is the engine's half of a cluster network. No address of it is the
// engine's to give: a container that brings none gets none.
func networkSpec(n assignment.Network, clusterID string, mtu int, ipv6 bool) engine.NetworkSpec {
	s := engine.NetworkSpec{
		Name: n.Name, Bridge: overlay.Bridge(n.VNI), Internal: n.Internal, MTU: cmp.Or(n.MTU, mtu), Labels: maps.Clone(n.Labels),
	}
	if s.Labels == nil {
		s.Labels = map[string]string{}
	}
	s.Labels[ClusterLabel], s.Labels[NetworkLabel] = clusterID, n.ID
	s.Labels[AttachableLabel], s.Labels[InternalLabel] = strconv.FormatBool(n.Attachable), strconv.FormatBool(n.Internal)
	for _, p := range n.Pools {
		if p.Subnet.Addr().Is6() && (!ipv6 || s.MTU < overlay.MinIPv6MTU) {
			continue
		}
		s.Subnets = append(s.Subnets, engine.Subnet{
			Prefix: p.Subnet.Masked(), Gateway: p.Gateway, Range: netip.PrefixFrom(p.Gateway, p.Gateway.BitLen()),
		})
	}
	return s
}

// gatewaySpec is the gateway network: the default route of containers that get
// none from an overlay. It is local to the node, so all nodes use slice 0 of the
// mesh pool, which belongs to none of them.
func gatewaySpec(self assignment.Peer, clusterID string, mtu int) engine.NetworkSpec {
	first := self.Mesh[0].Masked().Addr().As4()
	binary.BigEndian.PutUint32(first[:], binary.BigEndian.Uint32(first[:])-uint32(self.Index)<<8)
	subnet := netip.PrefixFrom(netip.AddrFrom4(first), 24)
	return engine.NetworkSpec{
		Name: overlay.MeshBridge, Bridge: overlay.MeshBridge, MTU: mtu, Labels: map[string]string{ClusterLabel: clusterID},
		Subnets: []engine.Subnet{{Prefix: subnet, Gateway: subnet.Addr().Next()}},
	}
}

// needsGateway reports whether a task joins the gateway network besides locals,
// the engine's networks of its overlays.
func needsGateway(t assignment.Task, k assignment.Known, locals []engine.Network) bool {
	if hasDefaultRoute(t, locals) {
		return false
	}
	onLocal := slices.ContainsFunc(t.Networks, func(n assignment.TaskNetwork) bool { return n.Local != nil })
	return len(locals) == 0 && !onLocal || t.Spec.HasHostPorts() || onExternalNetwork(t, k)
}

// hasDefaultRoute reports whether a task gets one without the gateway network.
func hasDefaultRoute(t assignment.Task, locals []engine.Network) bool {
	return slices.ContainsFunc(locals, func(n engine.Network) bool { return !n.Internal }) || hasLocalRoute(t)
}

// onExternalNetwork reports whether one of a task's overlays is not internal.
func onExternalNetwork(t assignment.Task, k assignment.Known) bool {
	return slices.ContainsFunc(t.Networks, func(n assignment.TaskNetwork) bool {
		return !n.Ingress && n.Local == nil && !k.Networks[n.NetworkID].Internal
	})
}

// hasLocalRoute reports whether a task gets a default route from a network that is not an overlay.
func hasLocalRoute(t assignment.Task) bool {
	return onBridge(t) || slices.ContainsFunc(t.Networks, func(n assignment.TaskNetwork) bool { return n.Local != nil && !n.Local.Internal })
}

func hasIPv6(s engine.NetworkSpec) bool { return slices.ContainsFunc(s.Subnets, isIPv6) }

func isIPv6(s engine.Subnet) bool { return s.Prefix.Addr().Is6() }

// missing is what must be known before a task can be attached, empty if it is.
func missing(t assignment.Task, k assignment.Known, nodeID string) string {
	for _, n := range t.Networks {
		if _, known := k.Networks[n.NetworkID]; !known && !n.Ingress && n.Local == nil {
			return "network " + n.NetworkID
		}
	}
	if len(k.Peers[nodeID].Mesh) == 0 {
		return "the mesh subnet of this node"
	}
	return ""
}

// endpoint is a task's place on a network.
func endpoint(engineID string, addrs []netip.Prefix, ipv6 bool) engine.Endpoint {
	ep := engine.Endpoint{NetworkID: engineID}
	for _, a := range addrs {
		if a.Addr().Is4() || ipv6 {
			ep.Addrs = append(ep.Addrs, a.Addr())
		}
	}
	return ep
}

// owner is what makes a network of the engine the one that a spec asks for.
func owner(labels map[string]string) string { return labels[ClusterLabel] + "/" + labels[NetworkLabel] }

// agrees reports whether containers can use a network as if it were made from
// this spec; exactly also compares what may stay different while it is in use.
func agrees(a, b engine.NetworkSpec, exactly bool) bool {
	// At feature level 1, all overlays were internal to the engine, and the gateway
	// network had the node's mesh subnets.
	if a.Bridge != b.Bridge || b.Internal && !a.Internal || exactly && (a.MTU != b.MTU || a.Internal != b.Internal) {
		return false
	}
	if !exactly {
		if a.Bridge == overlay.MeshBridge {
			return true
		}
		// IPv6 comes and goes with the MTU.
		a.Subnets, b.Subnets = slices.DeleteFunc(slices.Clone(a.Subnets), isIPv6), slices.DeleteFunc(slices.Clone(b.Subnets), isIPv6)
	}
	return slices.EqualFunc(a.Subnets, b.Subnets, func(x, y engine.Subnet) bool {
		return x.Prefix == y.Prefix && x.Gateway == y.Gateway && (!exactly || x.Range == y.Range && slices.Equal(x.Reserved, y.Reserved))
	})
}

// clashes reports whether an engine cannot have both.
func clashes(a, b engine.NetworkSpec) bool {
	return a.Name == b.Name || a.Bridge == b.Bridge || slices.ContainsFunc(a.Subnets, func(x engine.Subnet) bool {
		return slices.ContainsFunc(b.Subnets, func(y engine.Subnet) bool { return x.Prefix.Overlaps(y.Prefix) })
	})
}
