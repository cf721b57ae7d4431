package manager

import (
	"net/http"

	"shoal/api/route"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager/authz"
)

// renewLeases grants the leases of the calling node, or asks the leader to. It does not wait for
// an election: the node retries.
func (m *Manager) renewLeases(_ http.ResponseWriter, r *http.Request) (grant assignment.LeaseGrant, _ error) {
	var request assignment.LeaseRequest
	if err := decodeRPC(r, &request); err != nil {
		return grant, err
	}
	caller := authz.ByCertificate(r)
	forwarded := request.NodeID != "" && caller.Role == route.Manager
	if !forwarded {
		request.NodeID = caller.Name
	}
	leader, addr, _ := m.store.Leader()
	switch {
	case leader == m.nodeID:
		return m.leader.Failover.Renew(r.Context(), m.store, request)
	case leader == "" || forwarded:
		return grant, apierr.Unavailable("the cluster has no leader")
	}
	forward := noderpc.Post(addr, assignment.LeasePath, request)
	return noderpc.Call[assignment.LeaseGrant](r.Context(), m.toLeader.client.Do, forward, maxReportBytes)
}
