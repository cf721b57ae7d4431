package manager

import (
	"context"
	"io"
	"net/url"

	"shoal/manager/plan/query"
	"shoal/manager/remote/logs"
	"shoal/manager/remote/relay"
	"shoal/manager/remote/watch"
)

// Locate finds the container that ref names, wherever it runs, as far as this
// manager knows.
func (m *Manager) Locate(ref string) (query.Place, error) { return query.Locate(m.store.View(), ref) }

// Relay reaches the engines of all nodes.
func (m *Manager) Relay() *relay.Caller { return m.nodes.relay }

// Logs answers the calls for logs of services and tasks. The caller may reconfigure the result.
func (m *Manager) Logs() *logs.Logs { return logs.New(m.nodes.logs.Config) }

// NodeName is how a node is named to users.
func (m *Manager) NodeName(nodeID string) string { return m.nodeName(nodeID) }

// Events emits the cluster's events that match a query of GET /events, until
// the query's end or that of ctx.
func (m *Manager) Events(ctx context.Context, query url.Values, emit func(any) error) error {
	return m.leader.API.Events(ctx, query, emit)
}

// ContainerEvents emits those of the cluster's containers on other nodes. If the
// query names nodes, this one is like the others.
func (m *Manager) ContainerEvents(ctx context.Context, query url.Values, emit func(any) error) error {
	return watch.New(watch.Config{
		Store: m.store, Here: m.nodeID, Log: m.log,
		Open: func(ctx context.Context, nodeID string, query url.Values) (io.ReadCloser, error) {
			return m.nodes.openEngine(ctx, nodeID, "/events", query)
		},
	}).Events(ctx, query, emit)
}
