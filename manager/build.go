package manager

import (
	"net/http"

	"shoal/manager/remote/builds"
)

// Build has a node build an image for a client. It returns an error only before the response has begun.
func (m *Manager) Build(w http.ResponseWriter, r *http.Request) error {
	server := builds.Server{
		NodeID: m.nodeID, View: m.store.View, Nodes: m.nodes.byID.RoundTrip, Find: m.nodes.images().Platform, Pull: m.nodes.prepull, Log: m.log,
	}
	return server.Serve(w, r)
}
