package node

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/internal/net/pki"
	"shoal/manager/remote/relay"
	"shoal/node/engineproxy"
	"shoal/node/statedir"
)

// TestEngineDoorByIdentity is this call's row of the matrix of RPCs and
// identities: workers answer it too, and only managers may ask.
func TestEngineDoorByIdentity(t *testing.T) {
	h := newHall(t)
	n := testNode(t)
	m := newMember(n, &statedir.Record{NodeID: "w1"}, nil)
	call := func(peer *pki.Credential) int {
		w := httptest.NewRecorder()
		m.rpcHandler().ServeHTTP(w, requestAs(t, peer, http.MethodGet, relay.Path+"/images/json", nil))
		if role := "may not call " + relay.Path; w.Code == http.StatusForbidden && strings.Contains(w.Body.String(), role) {
			return http.StatusUnauthorized
		}
		return w.Code
	}
	// Who may ask is told that this is not a call to ask for.
	for role, want := range map[pki.Role]int{pki.RoleManager: http.StatusForbidden, pki.RoleWorker: http.StatusUnauthorized, pki.RoleClient: http.StatusUnauthorized} {
		if got := call(h.credential("x", role)); got != want {
			t.Errorf("as %s: %d, want %d", role, got, want)
		}
	}
	if got := call(nil); got != http.StatusUnauthorized {
		t.Errorf("without a certificate: %d", got)
	}
}

func TestOwnsContainersOfThisCluster(t *testing.T) {
	m := newMember(testNode(t), &statedir.Record{NodeID: "w1", ClusterID: "c1"}, nil)
	for want, all := range map[bool][]map[string]string{
		true:  {{"shoal.task.id": "t", "shoal.cluster.id": "c1"}, {engineproxy.LabelAttachment: "a1"}},
		false: {{}, {"shoal.task.id": "t"}, {"shoal.task.id": "t", "shoal.cluster.id": "c2"}, {"com.docker.swarm.task.id": "t"}, {"shoal.cluster.id": "c1"}},
	} {
		for _, labels := range all {
			if m.owns(labels) != want {
				t.Errorf("%v: want %v", labels, want)
			}
		}
	}
}
