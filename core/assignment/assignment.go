// Package assignment is what a manager and a worker say to each other: what
// the worker must run, and what it saw. It holds wire types only; their bytes
// and history are in docs/contributing/formats.md.
//
// A session is newline-delimited JSON both ways: Up from the worker, Down from the
// manager. It has a connection of its own (Protocol), or is one HTTP/2 request, POST
// /session, if either end is of a version that knows no other way.
package assignment

import (
	"net/netip"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/tasklog"
	"shoal/core/taskstate"
)

// Protocol is the ALPN name of sessions without HTTP.
const Protocol = "shoal-session/1"

// Path is where a manager serves sessions over HTTP/2.
const Path = "/session"

// MessagePostStart is what the status of a task that is starting says while the
// commands run that follow on its start.
const MessagePostStart = "running post_start commands"

// MessageProbe begins the status message of a starting task that has not passed its probes.
const MessageProbe = "waiting for "

// Version is the version of the protocol that this code speaks.
const Version = 1

// beat is what both ends' clocks are cut into. A manager that is woken for a thousand
// lines at once spends less on each than one that is woken a thousand times.
const beat = time.Second

// UntilBeat is how long to wait until the next line without news is due, if there is
// to be one at least every period. It falls on a beat of the clock, as those of others.
func UntilBeat(now time.Time, period time.Duration) time.Duration {
	return max(now.Add(period).Truncate(beat).Sub(now), period/2) // a period may be shorter than a beat
}

// Task is one task that this worker must work on, with all it needs to know.
type Task struct {
	ID          string `json:"id"`
	ServiceID   string `json:"serviceID"`
	ServiceName string `json:"serviceName"`
	Revision    uint64 `json:"revision"`       // 0: the worker keeps the spec that it has
	Slot        int    `json:"slot,omitempty"` // 0 for global services
	// Job means that the task belongs to a job, whose slots count from 0.
	Job bool `json:"job,omitempty"`
	// Desired is Ready (prepare, do not start), Running, Complete, Shutdown or
	// Remove. A task that is no longer assigned at all counts as Remove.
	Desired taskstate.State `json:"desired"`
	// GenericResources were claimed for the task by the scheduler.
	GenericResources []swarm.GenericResource `json:"genericResources,omitempty"`
	// Networks are the cluster networks that the task is on.
	Networks []TaskNetwork `json:"networks,omitempty"`
	// Withdrawn says that all nodes know that the task is to stop: none sends it
	// anything new. Until then a running task with Networks is not stopped.
	Withdrawn bool `json:"withdrawn,omitempty"`
	// DrainTime is how much longer Withdrawn may take, because it waits for the requests that proxies have open on the task.
	DrainTime time.Duration `json:"drainTime,omitempty"`
	// NewRelease says that the task must accept connections on all ports of its routes. Otherwise a port
	// that has never worked only delays it, so that a restarted task still serves its other ports.
	NewRelease bool `json:"newRelease,omitempty"`
	// MustListen are published TCP ports on which the previous version has listened. The task is not ready before it does too.
	MustListen []uint16 `json:"mustListen,omitempty"`
	// CheckEarly says that the task replaces one that has run, so that its health check need not wait for an interval.
	CheckEarly bool `json:"checkEarly,omitempty"`
	// Hold says that the image must not be pulled yet: other nodes are asking its
	// registry for it. Without it, also later, the node may pull for good.
	Hold bool `json:"hold,omitempty"`
	// Volumes are the tracked volumes among the mounts. Others go to the engine unchanged.
	Volumes []Volume `json:"volumes,omitempty"`
	// UsedBinds are sources of bind mounts that hold the data of earlier tasks.
	UsedBinds []string `json:"usedBinds,omitempty"`
	// HasEmptyVolume means that the managers know of a VOLUME of the image to which the task has not written yet.
	HasEmptyVolume bool `json:"hasEmptyVolume,omitempty"`
	// ExtraReplica rejects the task if it is a database that would start on untracked data, separate from that of the first replica.
	ExtraReplica bool `json:"extraReplica,omitempty"`
	// Dependent means that the service has dependencies, which only the leader can check.
	Dependent bool `json:"dependent,omitempty"`
	// Restarts led to this task. They count when the node restarts it without a leader.
	Restarts taskstate.History `json:"restarts,omitzero"`
	// Status is what the managers last heard.
	Status taskstate.Status `json:"status"`
	// Spec is filled in by the receiver from Down.Specs; see Spec.
	Spec *Spec `json:"-"`
	// The receiver fills these in from the task's Service. PublishedPorts are the container's side of TCP ports.
	PortChecks      []PortCheck    `json:"-"`
	Requests        []RouteRequest `json:"-"`
	WarmUp          []RouteRequest `json:"-"`
	PublishedPorts  []uint16       `json:"-"`
	RouteGeneration uint64         `json:"-"`
}

// NeedsImage reports whether a task that has come so far may still need its
// image, and with it the credentials for the registry: one that is ready may
// lose its container before it is started.
func NeedsImage(desired, observed taskstate.State) bool {
	return desired < taskstate.Shutdown && observed < taskstate.Starting
}

// TaskNetwork is a network that a task is on. On ingress, which publishes its
// ports, the node gives the address.
type TaskNetwork struct {
	NetworkID string         `json:"networkID"`
	Ingress   bool           `json:"ingress,omitempty"`
	Addrs     []netip.Prefix `json:"addrs,omitempty"` // with the length of their subnets
	// Local is set for a network that is not an overlay. It is not part of the fabric,
	// and Addrs lacks what the engine assigns.
	Local *LocalNetwork `json:"local,omitempty"`
	// RoutesOnly is set on ingress for a task without published ports. Only proxies use its interface.
	RoutesOnly bool `json:"routesOnly,omitempty"`
}

// LocalNetwork is a network that each node creates for itself, such as a macvlan.
type LocalNetwork struct {
	Name       string               `json:"name"`
	Driver     string               `json:"driver"`
	ConfigFrom string               `json:"configFrom,omitempty"` // a config-only network of the engine; it excludes the fields below
	Internal   bool                 `json:"internal,omitempty"`
	IPv6       bool                 `json:"ipv6,omitempty"`
	Options    map[string]string    `json:"options,omitempty"`
	Pools      []network.IPAMConfig `json:"pools,omitempty"`
}

// HasHostPorts reports whether the engine publishes ports of the task. s may be nil.
func (s *Spec) HasHostPorts() bool {
	return s != nil && len(s.HostPorts)+len(s.Run.BoundPorts()) > 0
}

// Spec is what all tasks of one revision of a service share. It is sent once
// for a session, before or with the first task that needs it.
type Spec struct {
	ServiceID     string             `json:"serviceID"`
	Revision      uint64             `json:"revision"`
	ServiceLabels map[string]string  `json:"serviceLabels,omitempty"` // for templates
	Task          swarm.TaskSpec     `json:"task"`
	Run           *runspec.Spec      `json:"run,omitempty"`       // what Task cannot say
	HostPorts     []swarm.PortConfig `json:"hostPorts,omitempty"` // host-mode ports to publish
	// RegistryAuth is the X-Registry-Auth value for the main image. It
	// comes only with a task that is still to be prepared, if need be in a second
	// copy of the spec. It is a secret: never log it.
	RegistryAuth string `json:"registryAuth,omitempty"`
	// ContainerAuth has the cluster's logins for init containers and sidecars, by registry. It is sent and kept like RegistryAuth.
	ContainerAuth map[string]string `json:"containerAuth,omitempty"`
	// LogOwner is recorded with the logs of the tasks.
	LogOwner tasklog.Owner `json:"logOwner,omitzero"`
}

// StatusUpdate is the newest status of one task.
type StatusUpdate struct {
	TaskID string           `json:"taskID"`
	Status taskstate.Status `json:"status"`
}

// Up is one line from a worker. A line with nothing set is a heartbeat.
type Up struct {
	Hello *Hello `json:"hello,omitempty"` // first line only
	// Description replaces the node's description when it has changed.
	Description *swarm.NodeDescription `json:"description,omitempty"`
	// Statuses is one batch; Seq numbers batches from 1 within a session. The
	// next batch is sent when the last one was acknowledged.
	Statuses []StatusUpdate `json:"statuses,omitempty"`
	Seq      uint64         `json:"seq,omitempty"`
	// Applied is the Index of the newest line whose Fabric is in effect on this
	// node, in kernel and resolver. It goes with heartbeats, and at once when a
	// line with a Fabric has been carried out.
	Applied uint64 `json:"applied,omitempty"`
	// Busy goes with Applied, and is at least as new. It has the sorted IDs of the tasks that
	// are out of load balancing, but on which this node's proxy still has ordinary requests.
	Busy []string `json:"busy,omitempty"`
}

// Hello opens a session.
type Hello struct {
	Version     int                   `json:"version"` // of the protocol: Version
	Description swarm.NodeDescription `json:"description"`
	// Boot is drawn anew by each start of the daemon: two live boots with one
	// node id are a cloned identity.
	Boot string `json:"boot"`
	// Addr is host:port of the node's cluster listener. Without a host the
	// manager takes the address that the connection comes from.
	Addr string `json:"addr,omitempty"`
	// DataPathAddr is the node's current address for container traffic, if it has a separate one.
	DataPathAddr netip.Addr `json:"dataPathAddr,omitzero"`
	// LocalAddrs are the addresses of the node's interfaces, unless the user has chosen one to listen on.
	LocalAddrs []netip.Addr `json:"localAddrs,omitempty"`
	// Era is the newest of the cluster that the node has heard of. A manager of an
	// older one refuses the session; one of a newer sends everything.
	Era uint64 `json:"era,omitempty"`
	// Index is the state index up to which the worker has its assignments, and
	// Managed the ids of the tasks that it holds. 0: send everything. A manager
	// whose replica is behind Index refuses the session.
	Index   uint64   `json:"index"`
	Managed []string `json:"managed,omitempty"`
	// TunnelKey is the public key of the node's end of encrypted tunnels.
	TunnelKey []byte `json:"tunnelKey,omitempty"`
	// Values are the ids of the secrets and configs that the worker has.
	Values []string `json:"values,omitempty"`
	// Peers is the sum of the peers that the worker knows: see Fabric.SamePeers.
	Peers string `json:"peers,omitempty"`
	// Patient says that the worker heeds Welcome.Silence.
	Patient bool `json:"patient,omitempty"`
	// Capabilities are the worker's [Capabilities].
	Capabilities []string `json:"capabilities,omitempty"`
	// Held is set until the worker has had its first assignments, if it has a record of its earlier ones.
	Held *Held `json:"held,omitempty"`
}

// Down is one line from a manager. A line with nothing set is a heartbeat.
type Down struct {
	Welcome *Welcome `json:"welcome,omitempty"` // first line only
	// Refused says that there will be no session, in place of a Welcome.
	Refused *Refused `json:"refused,omitempty"`
	// Full says that Tasks is the whole set: forget every other task.
	Full   bool     `json:"full,omitempty"`
	Index  uint64   `json:"index,omitempty"` // assignments are complete up to here; also on heartbeats
	Specs  []Spec   `json:"specs,omitempty"`
	Tasks  []Task   `json:"tasks,omitempty"`  // new or changed
	Remove []string `json:"remove,omitempty"` // task ids no longer assigned
	// Values are secrets and configs that tasks need, before or with the first
	// task that does, and Forget the ids of those that none needs any more. One
	// that a task needs and that has not come is not in the cluster.
	Values []Value  `json:"values,omitempty"`
	Forget []string `json:"forget,omitempty"`
	Fabric *Fabric  `json:"fabric,omitempty"` // the first line of a session has a full one
	// Ack is the highest Up.Seq whose statuses are committed.
	Ack uint64 `json:"ack,omitempty"`
	// Managers replaces the list of managers when it has changed.
	Managers []Manager `json:"managers,omitempty"`
	// GossipKeys replaces the gossip key ring when it has changed, newest first.
	GossipKeys [][]byte `json:"gossipKeys,omitempty"`
	// Trust replaces what the node knows of the cluster's root when it has changed.
	Trust *Trust `json:"trust,omitempty"`
	// Role is set when the node's role differs from its certificate: renew it.
	Role swarm.NodeRole `json:"role,omitempty"`
}

// Trust is whose certificates count. A node whose own is not from Issuer renews
// it.
type Trust struct {
	Root   []byte `json:"root"`   // PEM
	Issuer []byte `json:"issuer"` // the public key that certificates are signed with now, DER
}

// Welcome answers Hello.
type Welcome struct {
	Version   int           `json:"version"`
	ManagerID string        `json:"managerID"`
	Heartbeat time.Duration `json:"heartbeat"` // send at least this often, nanoseconds
	Era       uint64        `json:"era,omitempty"`
	// Silence is how long the manager may say nothing before it counts as lost,
	// nanoseconds. 0: 2.5 s.
	Silence time.Duration `json:"silence,omitempty"`
}

// Refused is why a manager does not serve a worker. Over HTTP the response says it.
type Refused struct {
	Status int    `json:"status"` // as of HTTP
	Text   string `json:"text"`
}

// Manager is a manager that a worker may talk to.
type Manager struct {
	NodeID string `json:"nodeID"`
	Addr   string `json:"addr"` // host:port of the cluster listener
}
