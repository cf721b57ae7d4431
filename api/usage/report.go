// Package usage declares the measurements that nodes take of their tasks and load
// balancers. They stay on those nodes, and never enter the Raft log.
package usage

import "time"

// Report is a node's latest measurements, which the leader requests.
type Report struct {
	// Tasks has the running tasks with a recent sample. The others count as missing.
	Tasks []Task `json:"tasks,omitempty"`
	// Traffic has an entry for every metered service that this node balances, also
	// without connections. A service is left out if its connections cannot be counted.
	Traffic []Traffic `json:"traffic,omitempty"`
	// Requests are those of the node's proxy, about a second ago. A revision without any is left out.
	Requests []Requests `json:"requests,omitempty"`
	// Host is zero if the node does not report it.
	Host Host `json:"host,omitzero"`
}

// Task is the usage of one task's container.
type Task struct {
	ID       string `json:"id"`
	NanoCPUs int64  `json:"nanoCPUs"` // mean of the last 6 s
	Memory   int64  `json:"memory"`   // working set in bytes
}

// Traffic counts the connections to a service's VIPs and published ports that one
// node's load balancer has translated or is holding. Only that node counts them.
type Traffic struct {
	ServiceID string  `json:"serviceID"`
	Open      int     `json:"open,omitempty"` // includes those that wait for a task
	Rate      float64 `json:"rate,omitempty"` // new connections per second; mean of the last 6 s
	// Idle is how long there has been no open or new connection. It is at most
	// the time for which this node has been counting.
	Idle time.Duration `json:"idle,omitempty"`
}
