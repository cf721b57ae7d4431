package ca

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/internal/net/pki"
)

// ClientPath is where a manager issues certificates for clients.
const ClientPath = "/shoal/v1/certificates"

// IssueClient makes a certificate with which the Docker API can be used over
// TCP, with the rights of whoever may use a manager's socket.
func (c *CA) IssueClient(ctx context.Context, request api.ClientRequest) (*api.ClientResponse, error) {
	if !pki.ValidClientName(request.Name) {
		return nil, fmt.Errorf("field Name, %q: expected 1 to 64 letters, digits, '_', '.', '@' or '-', the first a letter or digit: %w", request.Name, errdefs.ErrInvalidArgument)
	}
	if len(request.CSR) == 0 {
		return nil, fmt.Errorf("field CSR: expected a certificate signing request in PEM: %w", errdefs.ErrInvalidArgument)
	}
	cluster := c.store.View().Cluster()
	if cluster == nil {
		return nil, fmt.Errorf("no cluster: %w", errdefs.ErrUnavailable)
	}
	if _, err := pki.ParseCSR(request.CSR); err != nil {
		return nil, fmt.Errorf("field CSR: %w", err)
	}
	identity := pki.Identity{NodeID: request.Name, Role: pki.RoleClient, ClusterID: cluster.ID}
	certPEM, err := c.show.issue(ctx, cluster, identity, request.CSR, time.Now())
	if err != nil {
		return nil, err
	}
	if err := c.record(ctx, "certificate for client "+request.Name); err != nil {
		return nil, err
	}
	c.log.Info("client certificate issued", "name", request.Name)
	return &api.ClientResponse{Certificate: certPEM, RootCert: cluster.RootCert}, nil
}

// ClientHandler answers POST ClientPath. Whoever calls it must be allowed to
// use the API already.
func (c *CA) ClientHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request api.ClientRequest
		if !c.read(w, r, &request) {
			return
		}
		response, err := c.IssueClient(r.Context(), request)
		c.answer(w, response, err)
	})
}
