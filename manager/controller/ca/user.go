package ca

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/net/pki"
)

// SignUser issues the certificate of a stored credential, and returns its expiry.
func (c *CA) SignUser(ctx context.Context, credentialID string, csr []byte) (certPEM []byte, notAfter time.Time, err error) {
	if _, err := pki.ParseCSR(csr); err != nil {
		return nil, notAfter, fmt.Errorf("field CSR: %w", err)
	}
	cluster := c.store.View().Cluster()
	identity := pki.Identity{NodeID: credentialID, Role: pki.RoleUser, ClusterID: cluster.ID}
	if certPEM, err = c.show.issue(ctx, cluster, identity, csr, time.Now()); err != nil {
		return nil, notAfter, err
	}
	cert, _, err := pki.ReadEarlier(certPEM, cluster.RootCert)
	if err != nil {
		return nil, notAfter, err
	}
	return certPEM, cert.NotAfter.UTC(), nil
}
