package authn

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"

	"shoal/internal/net/httperr"
	"shoal/manager/authz"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
)

// listingLevel is the feature level from which every manager refuses an unlisted certificate that was revoked.
const listingLevel = 6

// serveUnlisted serves the holder of a certificate that was issued without a credential. Its first use stores one.
func (a Authenticator) serveUnlisted(next http.Handler, w http.ResponseWriter, r *http.Request) {
	mgr := a.Manager()
	if mgr == nil {
		httperr.Write(w, errNotManager)
		return
	}
	cert := unlistedCertificate(r)
	if mgr.View().UsedIDToken(cert.Digest) == nil {
		mgr.AwaitState(r.Context())
	}
	var err error
	switch v := mgr.View(); {
	case v.UsedIDToken(cert.Digest) != nil:
	case v.Cluster() == nil:
		err = errNotManager
	case v.HasLevel(listingLevel):
		err = mgr.ListCertificate(r.Context(), cert)
	case v.Cluster().SuspendsAccess():
		err = authz.ErrSuspended
	default:
		next.ServeHTTP(w, r)
		return
	}
	if err != nil {
		httperr.Write(w, err)
		return
	}
	a.serveHolder(mgr, func(v *state.View) *state.Credential { return v.Credential(cert.Digest) }, next, w, r)
}

func unlistedCertificate(r *http.Request) control.UnlistedCertificate {
	leaf := r.TLS.PeerCertificates[0]
	sum := sha256.Sum256(leaf.RawTBSCertificate) // without the signature, which has several valid forms
	return control.UnlistedCertificate{Digest: hex.EncodeToString(sum[:]), Name: leaf.Subject.CommonName, ExpiresAt: leaf.NotAfter.UTC()}
}
