package node

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/internal/net/pki"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/node/statedir"
)

// Who was given up still believes in the old cluster: its managers, and sessions
// with them, count for nothing once this node has heard of a later era.
func TestSummonsByEra(t *testing.T) {
	h := newHall(t)
	n := testNode(t)
	for _, c := range []struct {
		query  string
		status int
		era    uint64
		taken  bool
	}{
		{"", http.StatusConflict, 5, false},
		{"?era=4", http.StatusConflict, 5, false},
		{"?era=5", http.StatusOK, 5, false}, // it has a session
		{"?era=6", http.StatusOK, 6, true},
		{"?era=x", http.StatusBadRequest, 5, false},
	} {
		m := newMember(n, &statedir.Record{NodeID: "w1", Era: 5, Managers: []pki.Manager{{NodeID: "m1", Addr: "192.0.2.1:2377"}}}, nil)
		m.session = true
		w := httptest.NewRecorder()
		wire.Handle(m.summoned)(w, requestAs(t, h.credential("m2", pki.RoleManager), http.MethodPost, manager.PathManagers+c.query, strings.NewReader(`[{"nodeID":"m2","addr":"192.0.2.2:2377"}]`)))
		if taken := m.managers()[0].NodeID == "m2"; w.Code != c.status || taken != c.taken || m.era() != c.era {
			t.Errorf("%q: %d, taken %v, era %d", c.query, w.Code, taken, m.era())
		}
		if ends := len(m.newEra) == 1; ends != (c.era > 5) {
			t.Errorf("%q: the run ends: %v", c.query, ends)
		}
	}
}

// TestSummonsByIdentity is this call's row of the matrix of RPCs and identities.
func TestSummonsByIdentity(t *testing.T) {
	h := newHall(t)
	n := testNode(t)
	const list = `[{"nodeID":"m2","addr":"192.0.2.2:2377"}]`
	for _, c := range []struct {
		role    pki.Role
		body    string
		session bool
		want    int
		taken   bool
	}{
		{pki.RoleManager, list, false, http.StatusOK, true},
		{pki.RoleManager, list, true, http.StatusOK, false},
		{pki.RoleManager, `[]`, false, http.StatusOK, false},
		{pki.RoleManager, `[{"nodeID":"m2","addr":"nowhere"}]`, false, http.StatusBadRequest, false},
		{pki.RoleManager, `no JSON`, false, http.StatusBadRequest, false},
		{pki.RoleWorker, list, false, http.StatusForbidden, false},
		{pki.RoleClient, list, false, http.StatusForbidden, false},
		{"", list, false, http.StatusUnauthorized, false},
	} {
		m := newMember(n, &statedir.Record{NodeID: "w1", Managers: []pki.Manager{{NodeID: "m1", Addr: "192.0.2.1:2377"}}}, nil)
		m.session = c.session
		var peer *pki.Credential
		if c.role != "" {
			peer = h.credential("x", c.role)
		}
		w := httptest.NewRecorder()
		m.rpcHandler().ServeHTTP(w, requestAs(t, peer, http.MethodPost, manager.PathManagers, strings.NewReader(c.body)))
		if taken := m.managers()[0].NodeID == "m2"; w.Code != c.want || taken != c.taken {
			t.Errorf("%q sends %s, session %v: %d, taken %v, want %d, %v", c.role, c.body, c.session, w.Code, taken, c.want, c.taken)
		}
	}
}
