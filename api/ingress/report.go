package ingress

import "time"

// ReportPath is where a node serves its Report to managers.
const ReportPath = "/rpc/ingress"

// Report is the state of one node's proxy.
type Report struct {
	Serving  bool `json:",omitempty"`
	Floating bool `json:",omitempty"` // the node holds the floating address
	// Problems each name a cause and the next step, such as for a port that is in use.
	Problems []string           `json:",omitempty"`
	Services map[string]Traffic `json:",omitempty"` // by ID
}

// Traffic describes the requests that a proxy forwards to a service.
type Traffic struct {
	InFlight int           `json:",omitempty"` // includes those that wait for a task
	Rate     float64       `json:",omitempty"` // requests per second in the last few seconds
	Idle     time.Duration `json:",omitempty"` // without a request in flight
	// Unreachable has the error of the last attempt to connect to each container port, if that failed.
	Unreachable map[uint16]string `json:",omitempty"`
}
