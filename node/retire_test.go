package node

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/node/statedir"
)

// TestRetireByIdentity is this call's row of the matrix of RPCs and identities.
func TestRetireByIdentity(t *testing.T) {
	h := newHall(t)
	n := testNode(t)
	for _, c := range []struct {
		role    pki.Role
		retired bool
		meant   string
		want    int
	}{
		{pki.RoleManager, true, "w1", http.StatusOK},
		{pki.RoleManager, true, "", http.StatusConflict},
		{pki.RoleManager, true, "w0", http.StatusConflict},
		{pki.RoleManager, false, "w1", http.StatusConflict},
		{pki.RoleWorker, true, "w1", http.StatusForbidden},
		{pki.RoleClient, true, "w1", http.StatusForbidden},
		{"", true, "w1", http.StatusUnauthorized},
	} {
		m := newMember(n, &statedir.Record{NodeID: "w1"}, nil)
		m.setRetired(c.retired)
		var err error
		if m.renewer, err = pki.NewRenewer(pki.RenewerConfig{Credential: h.credential("w1", pki.RoleManager), Managers: m.managers}); err != nil {
			t.Fatal(err)
		}
		var peer *pki.Credential
		if c.role != "" {
			peer = h.credential("x", c.role)
		}
		w := httptest.NewRecorder()
		m.rpcHandler().ServeHTTP(w, requestAs(t, peer, http.MethodPost, manager.PathRetire+"?"+manager.ParamNode+"="+c.meant, nil))
		if w.Code != c.want {
			t.Errorf("%q asks %q, retired %v: %d, want %d", c.role, c.meant, c.retired, w.Code, c.want)
		}
	}
}
