package state

import (
	"iter"
	"net/netip"
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
)

// KindNetwork is the kind of Network.
const KindNetwork Kind = "network"

// Network is a cluster network.
type Network struct {
	swarm.Network
	VNI       uint32 `json:",omitempty"` // VXLAN network identifier
	Pools     []Pool `json:",omitempty"` // the same as IPAMOptions, IPv4 first
	Encrypted bool   `json:",omitempty"`
	MTU       int    `json:",omitempty"` // as the user asked; 0: each node's default
	// NodeLocal means that each node has its own instance of the network, with a
	// driver such as macvlan. It has no VNI and no Pools.
	NodeLocal bool `json:",omitempty"`
	// LocalPools are the subnets of a NodeLocal network. Only those of a bridge are managed by each engine.
	LocalPools []network.IPAMConfig `json:",omitempty"`
}

// Kind implements Object.
func (*Network) Kind() Kind { return KindNetwork }

// Key implements Object.
func (n *Network) Key() string { return n.ID }

func (n *Network) meta() *swarm.Meta { return &n.Meta }

// Positions of the indexes in the table.
const (
	byVNI          = 1 // of networks
	byGateway      = 2 // of networks, with their reserved addresses
	byIngress      = 3 // of the one network that is
	networkByStack = 4
)

func networkKind() kindSpec[*Network] {
	return kindSpec[*Network]{
		lowDisk: refuseCreate,
		name:    func(n *Network) string { return n.Spec.Name },
		indexes: []index[*Network]{
			newIndex(func(n *Network) (string, bool) { return n.Spec.Name, true }, nil),
			newIndex(func(n *Network) (string, bool) { return vniKey(n.VNI), n.VNI != 0 }, nil),
			newMultiIndex(networkGateways),
			newIndex(func(n *Network) (string, bool) { return "", n.Spec.Ingress }, nil),
			newIndex(func(n *Network) (string, bool) { return stackOf(&n.Spec.Annotations) }, nil),
		},
	}
}

// Network returns the network with this id, or nil.
func (v *View) Network(id string) *Network { return tableGet(v.tables.networks, id) }

// NetworkByName returns the network with this name, or nil.
func (v *View) NetworkByName(name string) *Network {
	return first(indexEqual(v.tables.networks.indexes[byName], name))
}

// NetworksByPrefix yields the networks whose id begins with prefix.
func (v *View) NetworksByPrefix(prefix string) iter.Seq[*Network] {
	return tablePrefix(v.tables.networks, prefix)
}

// Pool is a subnet of a network and where addresses are taken from in it.
type Pool struct {
	Subnet  netip.Prefix
	Range   netip.Prefix `json:",omitzero"` // inside Subnet; zero: all of it
	Gateway netip.Addr   // the same on every node
	// Reserved are addresses that are never given out.
	Reserved []netip.Addr `json:",omitempty"`
}

// Predefined reports whether a network exists on each engine by itself, so that
// services may name it and nothing of it is allocated.
func Predefined(network string) bool {
	return network == "bridge" || network == "host" || network == "none"
}

// OverlaysOf are the ids of the cluster networks that a spec attaches its tasks
// to, in the order of the spec. Ingress is not among them.
func OverlaysOf(spec *swarm.ServiceSpec) (ids []string) {
	for _, n := range spec.TaskTemplate.Networks {
		if !Predefined(n.Target) {
			ids = append(ids, n.Target)
		}
	}
	return ids
}

// Publishes reports whether a spec publishes ports on all nodes.
func Publishes(spec *swarm.ServiceSpec) bool {
	return spec.EndpointSpec != nil && slices.ContainsFunc(spec.EndpointSpec.Ports, func(p swarm.PortConfig) bool {
		return p.PublishMode != swarm.PortConfigPublishModeHost
	})
}

// NeedsAddresses reports whether a task with this spec waits for the allocator
// before it can be scheduled.
func NeedsAddresses(spec *swarm.ServiceSpec) bool {
	return len(OverlaysOf(spec)) > 0 || Publishes(spec)
}

// PortKey names a published port: "tcp/8080".
func PortKey(protocol swarm.PortConfigProtocol, port uint32) string {
	return string(protocol) + "/" + strconv.FormatUint(uint64(port), 10)
}

// AddrUsed reports whether an address of a cluster network is given to
// anything: a task that has not ended, a service, an attachment or a gateway.
// Subnets never overlap, so an address alone says of which network it is.
func (v *View) AddrUsed(a netip.Addr) bool {
	key := a.String()
	return first(indexEqual(v.tables.tasks.indexes[byAddr], key)) != nil ||
		first(indexEqual(v.tables.services.indexes[byVIP], key)) != nil ||
		first(indexEqual(v.tables.attachments.indexes[attachmentByAddr], key)) != nil ||
		first(indexEqual(v.tables.networks.indexes[byGateway], key)) != nil
}

// TasksOfAddr yields the tasks that have an address and have not ended. There is
// more than one only if a static address has moved away from a node that was down.
func (v *View) TasksOfAddr(a netip.Addr) iter.Seq[*Task] {
	return indexEqual(v.tables.tasks.indexes[byAddr], a.String())
}

// ServiceOfAddr returns the service that has a as a virtual IP or static address, or nil.
func (v *View) ServiceOfAddr(a netip.Addr) *Service {
	return first(indexEqual(v.tables.services.indexes[byVIP], a.String()))
}

// AttachmentOfAddr returns the attachment that has an address, or nil.
func (v *View) AttachmentOfAddr(a netip.Addr) *Attachment {
	return first(indexEqual(v.tables.attachments.indexes[attachmentByAddr], a.String()))
}

// Networks yields all cluster networks by id.
func (v *View) Networks() iter.Seq[*Network] { return v.NetworksByPrefix("") }

// NetworkByVNI returns the network with this VXLAN network identifier, or nil.
func (v *View) NetworkByVNI(vni uint32) *Network {
	return first(indexEqual(v.tables.networks.indexes[byVNI], vniKey(vni)))
}

// Ingress returns the network that publishes ports, nil if there is none.
func (v *View) Ingress() *Network {
	return first(indexEqual(v.tables.networks.indexes[byIngress], ""))
}

func vniKey(vni uint32) string { return strconv.FormatUint(uint64(vni), 10) }

func addrKeys(addrs []netip.Prefix, yield func(string)) {
	for _, a := range addrs {
		yield(a.Addr().String())
	}
}

func networkGateways(n *Network, yield func(string)) {
	for _, p := range n.Pools {
		yield(p.Gateway.String())
		for _, a := range p.Reserved {
			yield(a.String())
		}
	}
}

// NetworksOfStack yields the networks that belong to a stack.
func (v *View) NetworksOfStack(name string) iter.Seq[*Network] {
	return indexEqual(v.tables.networks.indexes[networkByStack], name)
}
