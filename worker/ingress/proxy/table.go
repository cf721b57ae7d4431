package proxy

import (
	"net/netip"
	"time"

	"shoal/api/ingress"
	"shoal/core/assignment"
)

// Table is all that a proxy knows. It is not changed once it is set.
type Table struct {
	assignment.Ingress
	// Source is the node's mesh address, from which tasks are dialed; zero: any.
	Source      netip.Addr
	Services    []Service
	Credentials map[string]assignment.Credential
}

// Service is a service with routes, or one that has lost them and whose tasks finish their requests.
type Service struct {
	ID, Name string
	Stack    string `json:",omitempty"`
	Routes   []ingress.Route
	// Wake holds requests while no task is serving, and asks for one.
	Wake  bool
	Tasks []Task
	// CanaryWeight is the percentage of requests for candidates.
	CanaryWeight int `json:",omitempty"`
	// HoldTime, FormerPorts and AuthPorts are those of assignment.Service.
	HoldTime    time.Duration     `json:",omitempty"`
	FormerPorts map[string]uint16 `json:",omitempty"`
	AuthPorts   []uint16          `json:",omitempty"`
}

// Task is a backend. One that is not serving keeps its requests; those of one that leaves the table are cancelled.
type Task struct {
	ID      string
	Addr    netip.Addr
	Serving bool
	// Candidate replaces Serving for a task that gets only the canary weight and the requests of preview routes.
	Candidate bool `json:",omitempty"`
	Revision  uint64
	// Unrouted replaces Serving for a task whose service has lost its routes. Its streams end with its last other request.
	Unrouted bool `json:",omitempty"`
	// Excluded replaces Serving for a ready task that the traffic policy keeps from this node.
	Excluded bool `json:",omitempty"`
	// Local says that the task runs on this node.
	Local bool `json:",omitempty"`
	// Distance orders the tasks: a request goes to a farther one only if the nearer ones have failed.
	Distance assignment.Distance `json:",omitempty"`
}
