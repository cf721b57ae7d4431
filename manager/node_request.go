package manager

import (
	"net/http"

	"shoal/api/route"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager/authz"
)

// serveOnLeader sets nodeID, a field of request, to the node that asks. The leader then calls serve, and another
// manager forwards the request to it. It does not wait for an election: the node retries.
func serveOnLeader[T any](m *Manager, r *http.Request, path string, request any, nodeID *string, serve func() (T, error)) (response T, _ error) {
	caller := authz.ByCertificate(r)
	isForwarded := *nodeID != "" && caller.Role == route.Manager
	if !isForwarded {
		*nodeID = caller.Name
	}
	leader, addr, _ := m.store.Leader()
	switch {
	case leader == m.nodeID:
		return serve()
	case leader == "" || isForwarded:
		return response, apierr.Unavailable("the cluster has no leader")
	}
	return noderpc.Call[T](r.Context(), m.toLeader.client.Do, noderpc.Post(addr, path, request), maxReportBytes)
}
