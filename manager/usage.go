package manager

import (
	"context"
	"net/http"
	"slices"

	"shoal/api/usage"
	"shoal/internal/httperr"
	"shoal/internal/wire"
	"shoal/manager/authz"
	"shoal/manager/query"
	"shoal/manager/top"
	"shoal/raftstore/state"
)

// nodeUsage returns a node's latest measurements. The error is ErrNotImplemented
// if the node runs a version without them. ctx should have a deadline.
func (m *Manager) nodeUsage(ctx context.Context, nodeID string) (usage.Report, error) {
	return top.NewNodes(m.agents).Report(ctx, nodeID)
}

func (m *Manager) usageHandlers() authz.Handlers {
	return authz.Handlers{
		"GET /shoal/v1/usage/nodes": serveUsage(m, func(nodes top.Nodes, v *state.View, r *http.Request) ([]usage.NodeUsage, error) {
			return nodes.OfNodes(r.Context(), v, r.URL.Query()["node"])
		}),
		"GET /shoal/v1/usage/services": serveUsage(m, func(nodes top.Nodes, v *state.View, r *http.Request) ([]usage.ServiceUsage, error) {
			return nodes.OfServices(r.Context(), v, r.URL.Query()["service"])
		}),
		"GET /shoal/v1/usage/nodes/{id}/history":    serveUsage(m, nodeHistory),
		"GET /shoal/v1/usage/services/{id}/history": serveUsage(m, serviceHistory),
	}
}

func nodeHistory(nodes top.Nodes, v *state.View, r *http.Request) (usage.History, error) {
	n, err := query.FindNode(v, r.PathValue("id"))
	if err != nil {
		return usage.History{}, err
	}
	return nodes.History(r.Context(), v, []*state.Node{n}, ""), nil
}

func serviceHistory(nodes top.Nodes, v *state.View, r *http.Request) (usage.History, error) {
	s, err := query.FindService(v, r.PathValue("id"))
	if err != nil {
		return usage.History{}, err
	}
	return nodes.History(r.Context(), v, slices.Collect(v.Nodes()), s.ID), nil
}

func serveUsage[T any](m *Manager, read func(top.Nodes, *state.View, *http.Request) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		view, err := apiStore{m.store, m.log}.Linearizable(r.Context())
		if err != nil {
			httperr.Write(w, err)
			return
		}
		result, err := read(top.NewNodes(m.agents), view, r)
		if err != nil {
			httperr.Write(w, err)
			return
		}
		wire.WriteJSON(w, result)
	}
}
