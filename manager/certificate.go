package manager

import (
	"context"
	"net/http"
	"time"

	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
)

// pathListCertificate is where a follower reports the first use of an unlisted certificate to the leader.
const pathListCertificate = "/rpc/list-certificate"

// ListCertificate has the leader store a credential for a certificate that was issued without one.
func (m *Manager) ListCertificate(ctx context.Context, c control.UnlistedCertificate) error {
	var err error
	switch leader, addr, _ := m.store.Leader(); leader {
	case "":
		err = errNoLeader
	case m.nodeID:
		err = m.storeCertificate(ctx, c)
	default:
		err = noderpc.Send(ctx, m.toLeader.client.Do, noderpc.Post(addr, pathListCertificate, c))
	}
	if err != nil {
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
	return m.storeCertificate(r.Context(), c)
}

func (m *Manager) storeCertificate(ctx context.Context, c control.UnlistedCertificate) error {
	return m.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		return control.PlanCertificateListing(v, c, time.Now())
	})
}
