package manager

import (
	"shoal/manager/logs"
	"shoal/manager/query"
	"shoal/manager/relay"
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
