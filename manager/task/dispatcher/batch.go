package dispatcher

import (
	"net/netip"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/taskstate"
)

// Batch is what one manager has heard from its workers. It travels to the
// leader as JSON. Handling one twice does no harm.
type Batch struct {
	ManagerID    string        `json:"managerID"`
	Opened       []Opened      `json:"opened,omitempty"` // want to be granted
	Alive        []Alive       `json:"alive,omitempty"`
	Gone         []Gone        `json:"gone,omitempty"` // sessions that were closed
	Descriptions []Description `json:"descriptions,omitempty"`
	Statuses     []Status      `json:"statuses,omitempty"`
	Applied      []Applied     `json:"applied,omitempty"`
}

// Applied says up to which index of the state a node has its networks in
// effect.
type Applied struct {
	NodeID string `json:"nodeID"`
	Boot   string `json:"boot"`
	Index  uint64 `json:"index"`
	// Busy points to the node's assignment.Up.Busy, or is nil if that is empty. A pointer keeps Applied comparable.
	Busy *[]string `json:"busy,omitempty"`
}

func (a Applied) busyTasks() []string {
	if a.Busy == nil {
		return nil
	}
	return *a.Busy
}

// Opened is a session that a worker has asked for.
type Opened struct {
	NodeID string `json:"nodeID"`
	Boot   string `json:"boot"`
	// Addr is host:port of the node's cluster listener, "" if not known.
	Addr string `json:"addr,omitempty"`
	// DataPathAddr is the node's current address for container traffic, if it has a separate one.
	DataPathAddr netip.Addr `json:"dataPathAddr,omitzero"`
	// OtherAddrs are the source of the session, and the addresses of the node's interfaces.
	OtherAddrs []netip.Addr `json:"otherAddrs,omitempty"`
	// Description is the zero value if the worker cannot tell now.
	Description swarm.NodeDescription `json:"description"`
	// TunnelKey is the public key of the node's end of encrypted tunnels.
	TunnelKey []byte `json:"tunnelKey,omitempty"`
	// Capabilities replace the stored ones, so a downgraded worker loses them.
	Capabilities []string `json:"capabilities,omitempty"`
	// Held is that of the hello, if the state awaits the node's tasks.
	Held *assignment.Held `json:"held,omitempty"`
	// OfEarlierEra means that the worker is about to restart, and reports its tasks only then.
	OfEarlierEra bool `json:"ofEarlierEra,omitempty"`
}

// Alive is the newest sign of life of a session.
type Alive struct {
	NodeID string        `json:"nodeID"`
	Boot   string        `json:"boot"`
	Age    time.Duration `json:"age"` // nanoseconds since then
	// Grace is how much longer than a Heartbeat it may take until the next one,
	// nanoseconds.
	Grace time.Duration `json:"grace,omitempty"`
}

// Gone is a session that has ended.
type Gone struct {
	NodeID string `json:"nodeID"`
	Boot   string `json:"boot"`
}

// Description is a node's changed description.
type Description struct {
	NodeID      string                `json:"nodeID"`
	Description swarm.NodeDescription `json:"description"`
}

// Status is what the worker NodeID says of one task.
type Status struct {
	NodeID string           `json:"nodeID"`
	TaskID string           `json:"taskID"`
	Status taskstate.Status `json:"status"`
}

// Answer is what the leader says to a batch.
type Answer struct {
	Refused []Refusal `json:"refused,omitempty"`
	// Term names the leader's term. Who hears of a new one tells it anew what is told
	// only once; a leader that does not name it is always told.
	Term string `json:"term,omitempty"`
	// Index is that of the leader's state. A manager that is behind it serves no
	// session that has just been granted: what it knows may be long past.
	Index uint64 `json:"index,omitempty"`
}

// Refusal names a session that must not be served, opened or already running.
type Refusal struct {
	NodeID string `json:"nodeID"`
	Boot   string `json:"boot"`
	Clone  bool   `json:"clone,omitempty"` // another daemon with this id is alive
	Reason string `json:"reason"`
}
