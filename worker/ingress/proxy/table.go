package proxy

import (
	"net/netip"

	"shoal/api/assignment"
	"shoal/api/ingress"
)

// Table is all that a proxy knows. It is not changed once it is set.
type Table struct {
	assignment.Ingress
	// Source is the node's mesh address, from which tasks are dialed; zero: any.
	Source      netip.Addr
	Services    []Service
	Credentials map[string]assignment.Credential
}

// Service is a service with routes.
type Service struct {
	ID, Name string
	Routes   []ingress.Route
	// Wake holds requests while no task is serving, and asks for one.
	Wake  bool
	Tasks []Task
	// CanaryWeight is the percentage of requests for candidates.
	CanaryWeight int `json:",omitempty"`
}

// Task is a backend. One that is not serving keeps its requests; those of one that leaves the table are cancelled.
type Task struct {
	ID      string
	Addr    netip.Addr
	Serving bool
	// Candidate replaces Serving for a task that gets only the canary weight and the requests of preview routes.
	Candidate bool `json:",omitempty"`
	Revision  uint64
}
