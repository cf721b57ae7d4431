package manager

import (
	"net/http"

	"shoal/core/assignment"
)

// renewLeases grants the leases of the calling node, or asks the leader to.
func (m *Manager) renewLeases(_ http.ResponseWriter, r *http.Request) (grant assignment.LeaseGrant, _ error) {
	var request assignment.LeaseRequest
	if err := decodeRPC(r, &request); err != nil {
		return grant, err
	}
	return serveOnLeader(m, r, assignment.LeasePath, &request, &request.NodeID, func() (assignment.LeaseGrant, error) {
		return m.leader.Failover.Renew(r.Context(), m.store, request)
	})
}
