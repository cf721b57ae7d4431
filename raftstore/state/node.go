package state

import (
	"cmp"
	"iter"
	"net/netip"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/schedspec"
	"shoal/internal/text/constraint"
)

// KindNode is the kind of Node.
const KindNode Kind = "node"

// Node is a machine of the cluster. Spec.Role is the role that it should have;
// ManagerStatus is not stored, it is computed when asked for.
type Node struct {
	swarm.Node
	Addr       string `json:",omitempty"` // host:port of its cluster listener
	GossipAddr string `json:",omitempty"` // host:port of its gossip listener
	Boot       string `json:",omitempty"` // drawn by each start of its daemon
	// DataPathAddr is the node's address for VXLAN and WireGuard traffic. If it is
	// zero, the host of Addr is used.
	DataPathAddr netip.Addr `json:",omitzero"`
	// OtherAddrs are further addresses at which its tunnel may be reached: the source of its session, and those of its interfaces.
	OtherAddrs []netip.Addr `json:",omitempty"`
	// ViaTunnel means that other nodes cannot connect to Addr, as the manager found when it joined.
	ViaTunnel bool `json:",omitempty"`
	// BootedAt is when that start was first heard of: what the state says of the
	// node's tasks may be from before it.
	BootedAt time.Time `json:",omitzero"`
	// DownSince is when Status.State became down; zero in every other state.
	DownSince time.Time `json:",omitzero"`
	// StartFirst says that the node is drained so that each task serves until its
	// successor runs, whatever its service says.
	StartFirst bool `json:",omitempty"`
	// ReturnedAt is when the node was last heard of again after it had been down;
	// zero: never.
	ReturnedAt time.Time `json:",omitzero"`
	// MeshIndex numbers the node's place in the mesh, from 1, and Mesh are the
	// subnets of its gateway network, one for each family; 0: it has none yet.
	MeshIndex int            `json:",omitempty"`
	Mesh      []netip.Prefix `json:",omitempty"`
	// TunnelKey is the public key of the node's end of encrypted tunnels.
	TunnelKey []byte `json:",omitempty"`
	// Role is the role that the node has, which its certificate says: a manager
	// that is to be a worker is one until the others have taken it out of the
	// consensus. Empty in states older than this field: see CurrentRole.
	Role swarm.NodeRole `json:",omitempty"`
	// Capabilities are those that the worker last reported; see assignment.Capabilities.
	Capabilities []string `json:",omitempty"`
	// Taints are not part of Spec, which Docker's clients replace as a whole.
	Taints []schedspec.Taint `json:",omitempty"`
	// StaleAfter is the last index whose network state an unreachable node is known to
	// have applied. It is cleared when the node has returned and applied a later one.
	StaleAfter uint64 `json:",omitempty"`
	// Restarting means that the daemon of Boot has announced its restart.
	Restarting bool `json:",omitempty"`
	// Maintenance is set during a drain that spares the tasks that cannot run elsewhere.
	// It is the availability that the node had before.
	Maintenance swarm.NodeAvailability `json:",omitempty"`
	// Left means that the node is down because it has left the cluster.
	Left bool `json:",omitempty"`
	// DownAfter overrides the cluster's setting unless it is 0. Read it through View.DownAfter.
	DownAfter time.Duration `json:",omitempty"`
	// Reachable says whether the heartbeats of a ready node arrive. Read it through Connection.
	Reachable *bool `json:",omitempty"`
	// AwaitsTasks means that the node has not reported its tasks since the cluster was restored.
	AwaitsTasks bool `json:",omitempty"`
}

// Connection is what the leader knows of a node's daemon.
type Connection int

// The states of a connection.
const (
	NodeRemoved     Connection = iota
	NodeDown                   // or it has never connected
	NodeUnreachable            // its heartbeats are missing, but it is not declared down
	NodeRestarting             // its daemon has announced a restart
	NodeConnected
)

// Connection returns the state of n, which may be nil.
func (n *Node) Connection() Connection {
	if n == nil {
		return NodeRemoved
	}
	isReachable := n.Status.Message == "" // all that is stored below LevelVerdicts
	if n.Reachable != nil {
		isReachable = *n.Reachable
	}
	switch {
	case n.Status.State != swarm.NodeStateReady:
		return NodeDown
	case !isReachable:
		return NodeUnreachable
	case n.Restarting:
		return NodeRestarting
	}
	return NodeConnected
}

// Connected reports whether the daemon of n, which may be nil, is running and sends heartbeats.
func (n *Node) Connected() bool { return n.Connection() == NodeConnected }

// InContact is Connected, but also accepts the short restart of a daemon.
func (n *Node) InContact() bool { return n.Connection() >= NodeRestarting }

// Kind implements Object.
func (*Node) Kind() Kind { return KindNode }

// Key implements Object.
func (n *Node) Key() string { return n.ID }

func (n *Node) meta() *swarm.Meta { return &n.Meta }

// Positions of the indexes in the table.
const (
	byMesh = 0 // of nodes
)

func nodeKind() kindSpec[*Node] {
	return kindSpec[*Node]{
		lowDisk: allowCreate,
		name:    func(n *Node) string { return n.Description.Hostname },
		indexes: []index[*Node]{
			newIndex(func(n *Node) (string, bool) { return strconv.Itoa(n.MeshIndex), n.MeshIndex != 0 }, nil),
		},
	}
}

// ValidDataPathAddr reports whether addr can be the DataPathAddr of a node.
func ValidDataPathAddr(addr netip.Addr) bool {
	return addr.Zone() == "" && (addr.IsGlobalUnicast() || addr.IsLoopback())
}

// Facts returns what constraints may ask about the node.
func (n *Node) Facts() constraint.Facts {
	return constraint.Facts{
		ID: n.ID, Hostname: n.Description.Hostname, IP: n.Status.Addr, Role: string(n.Spec.Role),
		OS: n.Description.Platform.OS, Arch: n.Description.Platform.Architecture,
		NodeLabels: n.Spec.Labels, EngineLabels: n.Description.Engine.Labels,
	}
}

// CurrentRole is the role that the node has, whatever it should have.
func (n *Node) CurrentRole() swarm.NodeRole { return cmp.Or(n.Role, n.Spec.Role) }

// Node returns the node with this id, or nil.
func (v *View) Node(id string) *Node { return tableGet(v.tables.nodes, id) }

// Nodes yields all nodes by id.
func (v *View) Nodes() iter.Seq[*Node] { return v.NodesByPrefix("") }

// NodeCount is how many nodes there are.
func (v *View) NodeCount() int { return v.tables.nodes.rows.Len() }

// NodesByPrefix yields the nodes whose id begins with prefix.
func (v *View) NodesByPrefix(prefix string) iter.Seq[*Node] {
	return tablePrefix(v.tables.nodes, prefix)
}

// NodeByMesh returns the node with this place in the mesh, or nil.
func (v *View) NodeByMesh(index int) *Node {
	return first(indexEqual(v.tables.nodes.indexes[byMesh], strconv.Itoa(index)))
}

// Hostname returns the hostname of a node, or else its ID.
func (v *View) Hostname(nodeID string) string {
	if n := v.Node(nodeID); n != nil && n.Description.Hostname != "" {
		return n.Description.Hostname
	}
	return nodeID
}

// NodeGone reports whether a node is down or was removed, so that it cannot report on its tasks.
func (v *View) NodeGone(nodeID string) bool {
	n := v.Node(nodeID)
	return n == nil || n.Status.State == swarm.NodeStateDown
}
