package manager

import (
	"net/http"
	"net/netip"

	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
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
	addrs, err = serveOnLeader(m, r, assignment.AddressPath, &request, &request.NodeID, func() (assigned []netip.Prefix, err error) {
		err = m.store.LinearizableUpdate(r.Context(), func(v *state.View) (changes []state.Change, err error) {
			assigned, changes, err = allocator.PlanRequest(v, request, orchestrator.StopsBefore)
			return changes, err
		})
		return assigned, err
	})
	if noderpc.IsUnreachable(err) {
		return nil, apierr.Unavailable("forward to the leader: %v", err)
	}
	return addrs, err
}
