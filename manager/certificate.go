package manager

import (
	"context"
	"net/http"
	"time"

	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// pathListCertificate is where a follower reports the first use of an unlisted certificate to the leader.
const pathListCertificate = "/rpc/list-certificate"

// ListCertificate has the leader store a credential for a certificate that was issued without one.
func (m *Manager) ListCertificate(ctx context.Context, c control.UnlistedCertificate) error {
	if err := m.writeOnLeader(ctx, pathListCertificate, c, planListing(c)); err != nil {
		return apierr.Unavailable("cannot verify the certificate: %v", err)
	}
	return nil
}

func (m *Manager) serveListing(_ http.ResponseWriter, r *http.Request) error {
	var c control.UnlistedCertificate
	if err := decodeRPC(r, &c); err != nil {
		return err
	}
	if c.Digest == "" || c.Name == "" {
		return apierr.Invalid("the certificate lacks its digest or name")
	}
	return m.store.Update(r.Context(), planListing(c))
}

func planListing(c control.UnlistedCertificate) raftstore.Plan {
	return func(v *state.View) ([]state.Change, error) { return control.PlanCertificateListing(v, c, time.Now()) }
}
