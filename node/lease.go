package node

import (
	"context"

	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager"
)

// maxGrantBytes is far above the leases of one node.
const maxGrantBytes = 1 << 20

// leaseRenewer returns a function that is called every few seconds, by one goroutine. It keeps
// its connection, and turns to the next manager only after a failure.
func (m *member) leaseRenewer() func(context.Context, assignment.LeaseRequest) (assignment.LeaseGrant, error) {
	transport, failures := manager.NewTransport(m.dial), 0
	return func(ctx context.Context, request assignment.LeaseRequest) (assignment.LeaseGrant, error) {
		managers := m.managerAddrs()
		if len(managers) == 0 {
			return assignment.LeaseGrant{}, apierr.Unavailable("no manager is known")
		}
		call := noderpc.Post(managers[failures%len(managers)].Addr, assignment.LeasePath, request)
		grant, err := noderpc.Call[assignment.LeaseGrant](ctx, transport.RoundTrip, call, maxGrantBytes)
		if err != nil {
			failures++
			transport.CloseIdleConnections()
		}
		return grant, err
	}
}
