package assignment

import "net/netip"

// AddressPath is where a node gets a task's addresses on a network that has its subnets from a config-only network.
// The response is a list of prefixes, as in TaskNetwork.Addrs.
const AddressPath = "/rpc/task-address"

// AddressRequest is the body of a request to AddressPath.
type AddressRequest struct {
	// NodeID is set by a manager that forwards the request.
	NodeID    string `json:"nodeID,omitempty"`
	TaskID    string `json:"taskID"`
	NetworkID string `json:"networkID"`
	// Pools are those of this node's config-only network.
	Pools []AddressPool `json:"pools"`
	// InUse has the addresses of this node's running containers on the network, by container ID.
	InUse map[string][]netip.Addr `json:"inUse,omitempty"`
}

// AddressPool is a subnet of a config-only network. What the user has not set is zero.
type AddressPool struct {
	Subnet   netip.Prefix `json:"subnet"`
	Range    netip.Prefix `json:"range,omitzero"`
	Gateway  netip.Addr   `json:"gateway,omitzero"`
	Reserved []netip.Addr `json:"reserved,omitempty"`
}
