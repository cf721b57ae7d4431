package manager

import (
	"net/http"
	"slices"

	"shoal/api/usage"
	"shoal/internal/net/wire"
	"shoal/manager/authz"
	"shoal/manager/plan/query"
	"shoal/manager/remote/top"
	"shoal/raftstore/state"
)

func (c *nodeClient) usageHandlers() authz.Handlers {
	return authz.Handlers{
		"GET /shoal/v1/usage/nodes": serveUsage(c, func(nodes top.Nodes, v *state.View, r *http.Request) ([]usage.NodeUsage, error) {
			return nodes.OfNodes(r.Context(), v, r.URL.Query()["node"])
		}),
		"GET /shoal/v1/usage/disks": serveUsage(c, func(nodes top.Nodes, v *state.View, r *http.Request) ([]usage.NodeSpace, error) {
			return nodes.SpaceOfNodes(r.Context(), v, r.URL.Query()["node"])
		}),
		"GET /shoal/v1/usage/services": serveUsage(c, func(nodes top.Nodes, v *state.View, r *http.Request) ([]usage.ServiceUsage, error) {
			return nodes.OfServices(r.Context(), v, r.URL.Query()["service"])
		}),
		"GET /shoal/v1/usage/nodes/{id}/history":    serveUsage(c, nodeHistory),
		"GET /shoal/v1/usage/services/{id}/history": serveUsage(c, serviceHistory),
		"GET /shoal/v1/usage/figures":               serveFigures(c, readFigures),
		"GET /shoal/v1/usage/requests":              serveFigures(c, readRequestLog),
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

func serveUsage[T any](c *nodeClient, read func(top.Nodes, *state.View, *http.Request) (T, error)) http.HandlerFunc {
	return wire.HandleJSON(func(_ http.ResponseWriter, r *http.Request) (result T, _ error) {
		view, err := apiStore{c.store, c.log}.Linearizable(r.Context())
		if err != nil {
			return result, err
		}
		return read(top.NewNodes(c.byID), view, r)
	})
}
