package manager

import (
	"fmt"
	"net/http"

	"github.com/containerd/errdefs"

	"shoal/internal/httperr"
	"shoal/internal/wire"
	"shoal/manager/doctor"
)

// doctor answers how all nodes are, as they say themselves now.
func (m *Manager) doctor(w http.ResponseWriter, r *http.Request) {
	if m.nodes == nil {
		httperr.Write(w, fmt.Errorf("this manager cannot contact other nodes: %w", errdefs.ErrNotImplemented))
		return
	}
	view, err := apiStore{m.store, m.log}.Linearizable(r.Context())
	if err != nil {
		httperr.Write(w, err)
		return
	}
	diagnosis, err := doctor.Examine(r.Context(), view, &http.Client{Transport: m.nodes})
	if err != nil {
		httperr.Write(w, err)
		return
	}
	wire.WriteJSON(w, diagnosis)
}
