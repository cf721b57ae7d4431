package pathcheck

import (
	"net/netip"
	"strconv"

	"shoal/core/assignment"
	"shoal/overlay"
)

// The indexes of the probe networks.
const (
	plainNetwork = iota
	encryptedNetwork
)

// address numbers the hosts of a probe network. 198.18.0.0/15 is reserved for
// network tests (RFC 2544). Every node derives the same addresses.
func address(network, host int) netip.Addr {
	return netip.AddrFrom4([4]byte{198, byte(18 + network), byte(host >> 8), byte(host)})
}

func containerAddr(network int, p assignment.Peer) netip.Addr { return address(network, 2*p.Index) }

func virtualIP(p assignment.Peer) netip.Addr { return address(plainNetwork, 2*p.Index+1) }

// idOf is the ID and name of the probe service of a node, and of its endpoint.
func idOf(p assignment.Peer) string { return name + "-" + strconv.Itoa(p.Index) }

// probeFabric returns the probe networks with one endpoint for each node.
func probeFabric(peers map[string]assignment.Peer, encrypted bool) (f assignment.Fabric) {
	names := []string{name}
	if encrypted {
		names = append(names, name+"-encrypted")
	}
	for i, id := range names {
		f.Networks = append(f.Networks, assignment.Network{
			ID: id, Name: id, VNI: uint32(overlay.MeshVNI - 1 - i), Encrypted: i == encryptedNetwork,
			Pools: []assignment.Pool{{Subnet: netip.PrefixFrom(address(i, 0), 16), Gateway: address(i, 1)}},
		})
	}
	for _, p := range peers {
		if p.Index != 0 {
			f.Endpoints = append(f.Endpoints, probeEndpoint(f.Networks, p))
		}
	}
	return f
}

func probeEndpoint(networks []assignment.Network, p assignment.Peer) assignment.Endpoint {
	e := assignment.Endpoint{ID: idOf(p), ServiceID: idOf(p), Name: idOf(p), NodeID: p.NodeID, Serving: true}
	for i, n := range networks {
		e.Networks = append(e.Networks, assignment.EndpointNetwork{NetworkID: n.ID, Addrs: []netip.Addr{containerAddr(i, p)}})
	}
	return e
}

func probeService(p assignment.Peer, published uint16) assignment.Service {
	return assignment.Service{
		ID: idOf(p), Name: idOf(p),
		Networks: []assignment.ServiceNetwork{{NetworkID: name, VIPs: []netip.Addr{virtualIP(p)}}},
		Ports:    []assignment.Port{{Protocol: "tcp", Published: published, Target: probePort}},
	}
}

func probeTask(networks []assignment.Network, self assignment.Peer) assignment.Task {
	t := assignment.Task{ID: idOf(self), Networks: []assignment.TaskNetwork{{Ingress: true}}}
	for i, n := range networks {
		t.Networks = append(t.Networks, assignment.TaskNetwork{NetworkID: n.ID, Addrs: []netip.Prefix{netip.PrefixFrom(containerAddr(i, self), 16)}})
	}
	return t
}
