package node

import (
	"errors"
	"fmt"
	"net/http"

	"shoal/internal/net/httperr"
	"shoal/internal/net/pki"
	"shoal/manager"
)

// retire takes in, from a manager, that this node is a worker. The certificate
// that says so is the leader's to give. The answer is 200 once no manager runs
// here and the log of an earlier one is forgotten.
func (m *member) retire(w http.ResponseWriter, r *http.Request) {
	if own, meant := m.record.Load().NodeID, r.URL.Query().Get(manager.ParamNode); meant != own {
		httperr.WriteStatus(w, http.StatusConflict, fmt.Errorf("this is node %s, not %s", own, meant))
		return
	}
	m.mu.Lock()
	retired := m.retired
	m.mu.Unlock()
	if !retired {
		m.renewer.SetRole(pki.RoleWorker)
		httperr.WriteStatus(w, http.StatusConflict, errors.New("the node is still a manager"))
	}
}

func (m *member) setRetired(retired bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.retired = retired
}
