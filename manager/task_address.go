package manager

import (
	"net/http"
	"net/netip"

	"shoal/api/route"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager/authz"
	"shoal/manager/task/allocator"
	"shoal/manager/task/orchestrator"
	"shoal/raftstore/state"
)

// assignAddresses serves assignment.AddressPath.
func (m *Manager) assignAddresses(_ http.ResponseWriter, r *http.Request) (addrs []netip.Prefix, err error) {
	var request assignment.AddressRequest
	if err := decodeRPC(r, &request); err != nil {
		return nil, err
	}
	caller := authz.ByCertificate(r)
	isForwarded := request.NodeID != "" && caller.Role == route.Manager
	if !isForwarded {
		request.NodeID = caller.Name
	}
	leader, leaderAddr, _ := m.store.Leader()
	switch {
	case leader == m.nodeID:
		err = m.store.LinearizableUpdate(r.Context(), func(v *state.View) (changes []state.Change, err error) {
			addrs, changes, err = allocator.PlanRequest(v, request, orchestrator.StopsBefore)
			return changes, err
		})
		return addrs, err
	case leader == "" || isForwarded:
		return nil, apierr.Unavailable("the cluster has no leader")
	}
	forward := noderpc.Post(leaderAddr, assignment.AddressPath, request)
	addrs, err = noderpc.Call[[]netip.Prefix](r.Context(), m.toLeader.client.Do, forward, maxReportBytes)
	if noderpc.IsUnreachable(err) {
		return nil, apierr.Unavailable("forward to the leader: %v", err)
	}
	return addrs, err
}
