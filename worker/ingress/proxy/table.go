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
}

// Task is a backend. One that is not serving keeps its requests; those of one that leaves the table are cancelled.
type Task struct {
	ID      string
	Addr    netip.Addr
	Serving bool
}
