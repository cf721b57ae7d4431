package assignment

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"time"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/netpolicy"
)

// Fabric is what a node must know of the cluster's networks, or a change of
// it: every peer, the networks of its own tasks and attachments, the services
// on them and those that publish ports, and the endpoints of both.
type Fabric struct {
	// Full says that this is all: forget everything else.
	Full bool `json:"full,omitempty"`
	// SamePeers, with Full, says that the peers are those in Hello, and left out here.
	SamePeers bool          `json:"samePeers,omitempty"`
	Config    *FabricConfig `json:"config,omitempty"` // replaces the last one

	Peers     []Peer     `json:"peers,omitempty"` // new or changed; this node too
	Networks  []Network  `json:"networks,omitempty"`
	Services  []Service  `json:"services,omitempty"`
	Endpoints []Endpoint `json:"endpoints,omitempty"`
	Gone      *Gone      `json:"gone,omitempty"`

	Ingress     *Ingress     `json:"ingress,omitempty"` // replaces the last one
	Credentials []Credential `json:"credentials,omitempty"`
}

// Gone lists the ids of what is no more, or no more this node's business.
type Gone struct {
	Peers     []string `json:"peers,omitempty"`
	Networks  []string `json:"networks,omitempty"`
	Services  []string `json:"services,omitempty"`
	Endpoints []string `json:"endpoints,omitempty"`

	Credentials []string `json:"credentials,omitempty"`
}

// MeshClusterBits is the length of the prefix that the IPv6 mesh subnets of all nodes share.
// The node's index follows it.
const MeshClusterBits = 48

// FabricConfig is what holds for the whole cluster.
type FabricConfig struct {
	Port int          `json:"port"` // of VXLAN, UDP
	Pool netip.Prefix `json:"pool"` // all nodes' Mesh subnets are inside
	// Keys are what the preshared keys of tunnels come from, newest first. They
	// are secret: never log them.
	Keys [][]byte `json:"keys,omitempty"`

	Encryption Encryption `json:"encryption,omitempty"`
	TunnelPort int        `json:"tunnelPort,omitempty"` // UDP; 0: the default
	MTU        int        `json:"mtu,omitempty"`        // of the paths between nodes; 0: that of each node's link
}

// Peer is a node as the data plane sees it.
type Peer struct {
	NodeID string     `json:"nodeID"`
	Name   string     `json:"name"` // hostname
	Addr   netip.Addr `json:"addr"` // where its packets come from and go to
	// AdvertiseAddr is set if Addr is a separate data path address.
	AdvertiseAddr netip.Addr `json:"advertiseAddr,omitzero"`
	// Zone is for Service.Traffic; empty: it has none.
	Zone string `json:"zone,omitempty"`
	// Index numbers its place in the mesh, from 1; 0: it has none yet.
	Index int `json:"index,omitempty"`
	// Mesh are the subnets of its gateway network, one for each family.
	Mesh []netip.Prefix `json:"mesh,omitempty"`
	// TunnelKey is its WireGuard public key; none: it cannot encrypt.
	TunnelKey []byte `json:"tunnelKey,omitempty"`
	// StaleAfter is set while the node is unreachable or catching up. It is the last state
	// index that the node confirmed: endpoints with a higher Since are unknown to it.
	StaleAfter uint64 `json:"staleAfter,omitempty"`
	// OtherAddrs are further addresses at which its tunnel may be reached.
	OtherAddrs []netip.Addr `json:"otherAddrs,omitempty"`
	// ViaTunnel means that other nodes can connect to it only through the tunnel.
	ViaTunnel bool `json:"viaTunnel,omitempty"`
	// Manager means that it relays between nodes that cannot reach each other.
	Manager bool `json:"manager,omitempty"`
}

// Network is a cluster network that this node is on.
type Network struct {
	ID         string            `json:"id"`
	Name       string            `json:"name"`
	VNI        uint32            `json:"vni"`
	Pools      []Pool            `json:"pools"`         // IPv4 first
	MTU        int               `json:"mtu,omitempty"` // 0: what fits this node
	Internal   bool              `json:"internal,omitempty"`
	Attachable bool              `json:"attachable,omitempty"`
	Encrypted  bool              `json:"encrypted,omitempty"`
	Labels     map[string]string `json:"labels,omitempty"`
}

// Pool is a subnet of a network.
type Pool struct {
	Subnet  netip.Prefix `json:"subnet"`
	Gateway netip.Addr   `json:"gateway"`
}

// Service is a service that endpoints of this node, or clients of its
// published ports, may ask for.
type Service struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Stack string `json:"stack,omitempty"` // com.docker.stack.namespace
	// CloneOf is the source of its stack, if that is a clone. The service also has the names that it has there.
	CloneOf  string           `json:"cloneOf,omitempty"`
	DNSRR    bool             `json:"dnsrr,omitempty"` // its name means its tasks, not a VIP
	Networks []ServiceNetwork `json:"networks,omitempty"`
	Ports    []Port           `json:"ports,omitempty"` // published on all nodes
	// Metered asks the node to count the connections that it balances for the service.
	Metered bool `json:"metered,omitempty"`
	// Wake asks the node to hold new connections while the service has no serving
	// task, and to request one from the leader. It implies Metered.
	Wake bool `json:"wake,omitempty"`
	// AwaitListener asks a new task's node to hold connections until the task listens.
	// Wake implies it.
	AwaitListener bool `json:"awaitListener,omitempty"`
	// Endpoints are its further names and ports.
	Endpoints []api.Endpoint `json:"endpoints,omitempty"`
	// OtherEndpoints have a Hostname or an ExternalName.
	OtherEndpoints []api.Endpoint `json:"otherEndpoints,omitempty"`
	// Hosts are the addresses of the nodes with a serving task, for a service on the host network.
	Hosts []netip.Addr `json:"hosts,omitempty"`
	// Labels are those that policies can select.
	Policy *netpolicy.Policy `json:"policy,omitempty"`
	Labels map[string]string `json:"labels,omitempty"`
	// PolicyOwner is the ID of the service that a one-off task counts as.
	PolicyOwner string `json:"policyOwner,omitempty"`
	// Routes lead to the Mesh addresses of its endpoints.
	Routes []ingress.Route `json:"routes,omitempty"`
	// Leaving gives its Routes precedence over the same ones of the service that is about to replace it.
	Leaving bool `json:"leaving,omitempty"`
	// AuthPorts get the requests of forward_auth without a route.
	AuthPorts []uint16 `json:"authPorts,omitempty"`
	// RouteGeneration is what a task reports in its status once it has checked the ports of Routes.
	RouteGeneration uint64 `json:"routeGeneration,omitempty"`
	// CanaryWeight is the percentage of requests and new connections that goes to Candidate endpoints.
	// If it is not 0, either group gets all of them while the other one is empty.
	CanaryWeight int `json:"canaryWeight,omitempty"`
	// HoldTime is set while tasks are being replaced. It is how long a request that finds no task waits for one.
	HoldTime time.Duration `json:"holdTime,omitempty"`
	// FormerPorts are where the outdated tasks of an update listen, by the Match of each route whose port has changed.
	FormerPorts map[string]uint16 `json:"formerPorts,omitempty"`
	// Expected has Matches until an update has passed.
	Expected *Expectation `json:"expected,omitempty"`
	// Traffic is explained at Known.Distance.
	Traffic api.TrafficPolicy `json:"traffic,omitempty"`
}

// ServiceNetwork is a service on one network.
type ServiceNetwork struct {
	NetworkID string       `json:"networkID"`
	VIPs      []netip.Addr `json:"vips,omitempty"` // one for each family
	Aliases   []string     `json:"aliases,omitempty"`
}

// Port is a port that every node answers on.
type Port struct {
	Protocol  string `json:"protocol"` // tcp or udp
	Published uint16 `json:"published"`
	Target    uint16 `json:"target"`
}

// Endpoint is a task, or an attached container, that has or may get a
// container with addresses.
type Endpoint struct {
	ID          string            `json:"id"`                  // of the task or attachment
	ServiceID   string            `json:"serviceID,omitempty"` // none: an attachment
	Slot        int               `json:"slot,omitempty"`
	Name        string            `json:"name"` // of the container
	ContainerID string            `json:"containerID,omitempty"`
	NodeID      string            `json:"nodeID"`
	Networks    []EndpointNetwork `json:"networks,omitempty"`
	// Mesh are its addresses on its node's gateway network, once they are known.
	Mesh []netip.Addr `json:"mesh,omitempty"`
	// Serving says that it is healthy, ready and wanted: new connections may go to it.
	// Others keep those they have.
	Serving bool `json:"serving,omitempty"`
	// Candidate replaces Serving for a new task of a canary or blue-green update. It gets only
	// Service.CanaryWeight and the requests of preview routes.
	Candidate bool `json:"candidate,omitempty"`
	// Inactive marks every task of the set that such an update keeps out of the service's names, ready or not.
	Inactive bool `json:"inactive,omitempty"`
	// HoldTime is Service.HoldTime for a task on the mesh that is stopping, or that is starting in place of a stopped one.
	HoldTime time.Duration `json:"holdTime,omitempty"`
	// Revision is that of a task on the mesh, by which proxies count requests.
	Revision uint64 `json:"revision,omitempty"`
	// Hostname is the container's, if the service sets one.
	Hostname string `json:"hostname,omitempty"`
	// Identity says that Hostname is a stable identity, which also resolves as HOSTNAME.SERVICE.
	Identity bool `json:"identity,omitempty"`
	// Since is the state index from which it runs with these addresses; 0 if that is not recorded.
	Since uint64 `json:"since,omitempty"`
}

// LocalOptions are the settings of an endpoint that only its own node needs.
type LocalOptions struct {
	HostPorts bool // the engine publishes ports of it
	CustomDNS bool // it has its own upstream DNS servers
}

// EndpointNetwork is an endpoint on one network.
type EndpointNetwork struct {
	NetworkID string       `json:"networkID"`
	Addrs     []netip.Addr `json:"addrs"`
	Aliases   []string     `json:"aliases,omitempty"` // of this endpoint alone
}

// Known is what a node knows of the fabric: all changes up to an index, put
// together. It is a value: With returns a new one, which shares what is the same.
type Known struct {
	Config    FabricConfig        `json:"config"`
	Peers     map[string]Peer     `json:"peers,omitempty"`
	Networks  map[string]Network  `json:"networks,omitempty"`
	Services  map[string]Service  `json:"services,omitempty"`
	Endpoints map[string]Endpoint `json:"endpoints,omitempty"`
	// Local is filled in by the worker for the data plane, by endpoint ID.
	Local map[string]LocalOptions `json:"-"`
	// FormerOwners, also filled in by the worker, are the removed services whose policies still
	// apply to its tasks, by the ServiceID of those tasks.
	FormerOwners map[string]Service `json:"-"`
	// LostPeers, also filled in by the worker, are the IDs of the nodes that it cannot reach.
	LostPeers map[string]bool `json:"-"`

	Ingress     Ingress               `json:"ingress,omitzero"`
	Credentials map[string]Credential `json:"credentials,omitempty"`
}

// With returns what is known after a change.
func (k Known) With(f Fabric) Known {
	if f.Full {
		peers := k.Peers
		if k = (Known{Config: k.Config}); f.SamePeers {
			k.Peers = peers
		}
	}
	if f.Config != nil {
		k.Config = *f.Config
	}
	if f.Ingress != nil {
		k.Ingress = *f.Ingress
	}
	var gone Gone
	if f.Gone != nil {
		gone = *f.Gone
	}
	k.Peers = merged(k.Peers, f.Peers, gone.Peers, func(p Peer) string { return p.NodeID })
	k.Networks = merged(k.Networks, f.Networks, gone.Networks, func(n Network) string { return n.ID })
	k.Services = merged(k.Services, f.Services, gone.Services, func(s Service) string { return s.ID })
	k.Endpoints = merged(k.Endpoints, f.Endpoints, gone.Endpoints, func(e Endpoint) string { return e.ID })
	k.Credentials = merged(k.Credentials, f.Credentials, gone.Credentials, func(c Credential) string { return c.Key })
	return k
}

// PeersSum is the SumOfPeers of those that are known, empty if none are.
func (k Known) PeersSum() string {
	peers := make([]Peer, 0, len(k.Peers))
	for _, id := range slices.Sorted(maps.Keys(k.Peers)) {
		peers = append(peers, k.Peers[id])
	}
	text, err := json.Marshal(peers)
	if err != nil || len(peers) == 0 {
		return ""
	}
	return SumOfPeers(text)
}

// SumOfPeers tells lists of peers apart. text is their JSON, in the order of the nodes'
// ids. A version that knows other fields of a peer comes to another sum.
func SumOfPeers(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

func merged[T any](old map[string]T, put []T, gone []string, key func(T) string) map[string]T {
	if len(put)+len(gone) == 0 {
		return old
	}
	next := maps.Clone(old)
	if next == nil {
		next = map[string]T{}
	}
	for _, id := range gone {
		delete(next, id)
	}
	for _, o := range put {
		next[key(o)] = o
	}
	return next
}
