package runspec

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/swarm"
)

// Port is a port that is published on one address of the task's node.
type Port struct {
	HostIP        netip.Addr
	PublishedPort uint32 `json:",omitempty"` // 0: the engine chooses one
	TargetPort    uint32
	Protocol      swarm.PortConfigProtocol `json:",omitempty"` // "": tcp
}

// Config returns the host-mode port that p is, without its address.
func (p Port) Config() swarm.PortConfig {
	return swarm.PortConfig{
		Protocol: cmp.Or(p.Protocol, swarm.PortConfigProtocolTCP), TargetPort: p.TargetPort,
		PublishedPort: p.PublishedPort, PublishMode: swarm.PortConfigPublishModeHost,
	}
}

// Host returns the address and the published port, such as "[::1]:5432".
func (p Port) Host() string {
	port := "*"
	if p.PublishedPort != 0 {
		port = strconv.FormatUint(uint64(p.PublishedPort), 10)
	}
	if p.HostIP.Is6() {
		return "[" + p.HostIP.String() + "]:" + port
	}
	return p.HostIP.String() + ":" + port
}

// String returns p as docker ps prints it: "127.0.0.1:5432->5432/tcp".
func (p Port) String() string {
	return fmt.Sprintf("%s->%d/%s", p.Host(), p.TargetPort, p.Config().Protocol)
}

// Compare orders ports by address, protocol and number.
func (p Port) Compare(o Port) int {
	return cmp.Or(p.HostIP.Compare(o.HostIP), cmp.Compare(p.Protocol, o.Protocol),
		cmp.Compare(p.PublishedPort, o.PublishedPort), cmp.Compare(p.TargetPort, o.TargetPort))
}

// Address is a static address on one of the service's networks.
type Address struct {
	Network string // its name
	IP      netip.Addr
}

// Compare orders addresses by network, IPv4 first.
func (a Address) Compare(o Address) int {
	return cmp.Or(cmp.Compare(a.Network, o.Network), a.IP.Compare(o.IP))
}

// BoundPorts returns Ports. s may be nil.
func (s *Spec) BoundPorts() []Port {
	if s == nil {
		return nil
	}
	return s.Ports
}

// StaticAddresses returns Addresses. s may be nil.
func (s *Spec) StaticAddresses() []Address {
	if s == nil {
		return nil
	}
	return s.Addresses
}

// Exclusive names an address that a task and its replacement cannot use at the same
// time, or returns "". s may be nil.
func (s *Spec) Exclusive() string {
	if addresses := s.StaticAddresses(); len(addresses) > 0 {
		return addresses[0].IP.String()
	}
	if i := slices.IndexFunc(s.BoundPorts(), func(p Port) bool { return p.PublishedPort != 0 }); i >= 0 {
		return s.Ports[i].Host()
	}
	return ""
}
