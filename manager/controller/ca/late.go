package ca

import (
	"context"
	"fmt"
	"net/http"

	"github.com/containerd/errdefs"

	"shoal/internal/net/pki"
)

// RenewLate renews a certificate that has expired, of a node that was off for
// longer than it lasts. The node shows it and signs csr with its key: whoever
// sends a copy of that gets a certificate that only the node can use.
func (c *CA) RenewLate(ctx context.Context, request pki.RenewRequest) (*pki.RenewResponse, error) {
	cluster := c.store.View().Cluster()
	if cluster == nil {
		return nil, fmt.Errorf("no cluster: %w", errdefs.ErrUnavailable)
	}
	earlier, peer, err := pki.ReadEarlier(request.Certificate, cluster.RootCert)
	if err != nil {
		return nil, err
	}
	key, err := pki.ParseCSR(request.CSR)
	if err != nil {
		return nil, err
	}
	if !key.Equal(earlier.PublicKey) {
		return nil, fmt.Errorf("certificate: %s did not sign the csr: %w", peer, errdefs.ErrPermissionDenied)
	}
	response, err := c.Renew(ctx, peer, request.CSR, request.Names...)
	if err == nil {
		c.log.Info("expired certificate renewed", "node", peer.NodeID, "expired", earlier.NotAfter)
	}
	return response, err
}

// Door answers what may be asked without a certificate: to be let in, and for
// nodes whose certificate has expired, to have it renewed. It belongs behind the
// join door and nowhere else.
func (c *CA) Door() http.Handler {
	mux := http.NewServeMux()
	mux.Handle(pki.JoinPath, c.JoinHandler())
	mux.HandleFunc(pki.RenewPath, func(w http.ResponseWriter, r *http.Request) {
		var request pki.RenewRequest
		if !c.read(w, r, &request) {
			return
		}
		response, err := c.RenewLate(r.Context(), request)
		c.answer(w, response, err)
	})
	return mux
}
