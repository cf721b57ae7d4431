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
func (c *nodeClient) doctor(w http.ResponseWriter, r *http.Request) {
	if c.byAddr == nil {
		httperr.Write(w, fmt.Errorf("this manager cannot contact other nodes: %w", errdefs.ErrNotImplemented))
		return
	}
	view, err := apiStore{c.store, c.log}.Linearizable(r.Context())
	if err != nil {
		httperr.Write(w, err)
		return
	}
	diagnosis, err := doctor.Examine(r.Context(), view, &http.Client{Transport: c.byAddr})
	if err != nil {
		httperr.Write(w, err)
		return
	}
	wire.WriteJSON(w, diagnosis)
}
