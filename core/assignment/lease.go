package assignment

import "time"

// LeasePath is where a node renews its leases. Any manager forwards the request to the leader.
const LeasePath = "/rpc/lease"

// MessageLeaseEnded is the error of a task that was stopped at the end of a lease.
const MessageLeaseEnded = "stopped because its node could not renew the lease on a volume with failover"

// LeaseRequest renews the leases on all volumes of a node that have automatic failover.
// A node sends one request at a time.
type LeaseRequest struct {
	// Guarded has the locations that the node knows to need a lease, by ID. The value is the
	// Lease.Version that its guard enforces, or "" if it enforces none.
	Guarded map[string]string `json:"guarded,omitempty"`
	// NodeID is set only by a manager that forwards the request.
	NodeID string `json:"nodeID,omitempty"`
}

// LeaseGrant answers a LeaseRequest. A location that it omits is no longer the node's, and its lease runs out.
type LeaseGrant struct {
	Leases map[string]Lease `json:"leases,omitempty"` // by location ID
	// Released are the IDs of locations that tasks may use without a lease from now on.
	Released []string `json:"released,omitempty"`
}

// Lease allows tasks to use a location for Duration after the request was sent.
type Lease struct {
	Duration time.Duration `json:"duration"`
	Version  string        `json:"version"` // changes with the claim
}
