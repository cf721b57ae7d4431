package node

import (
	"net/http"

	"shoal/api"
	"shoal/internal/net/wire"
	"shoal/overlay/check"
)

func (n *Node) preflight(w http.ResponseWriter, r *http.Request) {
	m, _ := n.current()
	if m == nil || n.cfg.WorkerEngine != nil { // no task runs on this host
		wire.WriteJSON(w, []api.Finding{})
		return
	}
	m.mu.Lock()
	fabricConfig := m.fabricConfig
	m.mu.Unlock()
	if fabricConfig == nil {
		wire.WriteJSON(w, check.Host(r.Context(), m.checkOptions(0)))
		return
	}
	config := fabricConfig(r.Context())
	options := m.checkOptions(config.Port)
	options.Subnets = append(options.Subnets, config.Pool)
	wire.WriteJSON(w, check.Host(r.Context(), options))
}
