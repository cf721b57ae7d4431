package usage

import (
	"fmt"
	"time"
)

// Amount is CPU and memory.
type Amount struct {
	NanoCPUs    int64
	MemoryBytes int64
}

// Add adds other to a.
func (a *Amount) Add(other Amount) {
	a.NanoCPUs += other.NanoCPUs
	a.MemoryBytes += other.MemoryBytes
}

// NodeUsage is the total of a node's tasks. Other processes and containers are not included.
type NodeUsage struct {
	ID, Name string
	Tasks    int // that hold a reservation on the node
	Sampled  int // tasks that are included in Used
	// Used is nil if it is unknown. Error then says why, unless the tasks have just started.
	Used  *Amount `json:",omitempty"`
	Error string  `json:",omitempty"`
	// Reserved and Limits are the sums over the tasks that have one.
	Reserved, Limits Amount
	Capacity         Amount
	// Host covers all processes of the node. It is nil if the node did not report it.
	Host *Host `json:",omitempty"`
}

// ServiceUsage is the usage of a service's tasks.
type ServiceUsage struct {
	ID, Name string
	// Reservation and Limit are per task. Zero means none.
	Reservation, Limit Amount
	// Mean is the usage per task, or nil if no task has a sample.
	Mean  *Amount `json:",omitempty"`
	Tasks []TaskUsage
	// Suggested is a reservation that fits the last week, or nil if Observed is less than
	// MinObserved. A resource that an autoscaling percentage refers to is zero.
	Suggested *Amount `json:",omitempty"`
	Observed  time.Duration
	// Missing lists the nodes that have tasks of the service or serve its routes, and reported nothing.
	Missing []MissingNode `json:",omitempty"`
	// Requests is nil for a service without routes, or if no proxy has reported. It includes those that reached no revision.
	Requests *RequestRate `json:",omitempty"`
	// Revisions are those with recent requests, newest first.
	Revisions []RevisionRate `json:",omitempty"`
}

// RequestRate describes the requests of the last RecentWindow, on all ingress nodes.
type RequestRate struct {
	PerSecond    float64
	ErrorPercent float64
	P95          time.Duration // of the time to the response header
	InFlight     int
}

// RevisionRate is the part of a service's requests that one revision got.
type RevisionRate struct {
	Revision uint64
	RequestRate
}

// Errors formats ErrorPercent. It is "-" without requests.
func (r RequestRate) Errors() string {
	if r.PerSecond == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f%%", r.ErrorPercent)
}

// Latency formats P95. It is "-" without requests.
func (r RequestRate) Latency() string {
	if r.PerSecond == 0 {
		return "-"
	}
	return r.P95.Round(time.Millisecond).String()
}

// MinObserved is how long a service must have been sampled for a suggestion.
const MinObserved = 5 * time.Minute

// TaskUsage is the usage of one task.
type TaskUsage struct {
	ID, Name           string
	NodeID, Node       string
	Used               *Amount `json:",omitempty"` // nil: unknown
	Reservation, Limit Amount
}

// MissingNode is a node that did not report its usage.
type MissingNode struct {
	ID, Name string
	Error    string
}
