package ingress

import "time"

// ReportPath is where a node serves its Report to managers.
const ReportPath = "/rpc/ingress"

// Report is the state of one node's proxy.
type Report struct {
	Serving  bool `json:",omitempty"`
	Floating bool `json:",omitempty"` // the node holds the floating address
	// Version is the assignment.Ingress.Version that the proxy has; 0: unknown.
	Version uint64 `json:",omitempty"`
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
	// Routes has the totals since the proxy got each route, by Route.Match. A route without requests is left out.
	Routes map[string]Outcomes `json:",omitempty"`
}

// Outcomes counts requests by what their clients got.
type Outcomes struct {
	Requests uint64 `json:",omitempty"`
	Failures uint64 `json:",omitempty"`
	// Stalled is how many requests are waiting for a response now, and have been for several seconds.
	Stalled uint64 `json:",omitempty"`
}

// Plus returns the sum.
func (o Outcomes) Plus(other Outcomes) Outcomes {
	return Outcomes{Requests: o.Requests + other.Requests, Failures: o.Failures + other.Failures, Stalled: o.Stalled + other.Stalled}
}

// Since returns what was added after an earlier total. Lower counts are those of a proxy that has restarted.
func (o Outcomes) Since(earlier Outcomes) Outcomes {
	if o.Requests < earlier.Requests || o.Failures < earlier.Failures {
		return o
	}
	return Outcomes{Requests: o.Requests - earlier.Requests, Failures: o.Failures - earlier.Failures, Stalled: o.Stalled}
}
