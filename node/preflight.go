package node

import (
	"net/http"

	"shoal/overlay/check"
)

// PreflightPath is where a cluster member checks its host with the ports and
// subnets of its cluster: []check.Finding.
const PreflightPath = "/shoal/v1/preflight"

func (n *Node) preflight(w http.ResponseWriter, r *http.Request) {
	m, _ := n.current()
	if m == nil || n.cfg.WorkerEngine != nil { // no task runs on this host
		writeJSON(w, []check.Finding{})
		return
	}
	m.mu.Lock()
	fabricConfig := m.fabricConfig
	m.mu.Unlock()
	if fabricConfig == nil {
		writeJSON(w, check.Host(r.Context(), m.checkOptions(0)))
		return
	}
	config := fabricConfig(r.Context())
	options := m.checkOptions(config.Port)
	options.Subnets = append(options.Subnets, config.Pool)
	writeJSON(w, check.Host(r.Context(), options))
}
