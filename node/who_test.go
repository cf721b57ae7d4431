package node

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/internal/pki"
)

// The door refuses workers and strangers. Behind it is a second lock, for whoever
// comes past the first.
func TestTheAPIRefusesWhomTheDoorMissed(t *testing.T) {
	n := testNode(t)
	worker := requestAs(t, newHall(t).credential("w1", pki.RoleWorker), http.MethodGet, "/", nil).TLS
	calls := []string{"GET /services", "GET /shoal/v1/doctor", "GET /containers/json", "POST /images/create", "DELETE /volumes/{id}"}
	for _, e := range n.endpoints() {
		calls = append(calls, e.pattern)
	}
	for _, who := range []struct {
		name string
		tls  *tls.ConnectionState
		want int
	}{
		{"a worker", worker, http.StatusForbidden},
		{"nobody", &tls.ConnectionState{}, http.StatusUnauthorized},
	} {
		for _, call := range calls {
			for _, version := range []string{"", "/v1.41"} {
				method, path, _ := strings.Cut(call, " ")
				r := httptest.NewRequest(method, version+strings.NewReplacer("{", "", "}", "").Replace(path), nil)
				r.TLS = who.tls
				w := httptest.NewRecorder()
				n.dockerAPI().ServeHTTP(w, r)
				if w.Code != who.want {
					t.Errorf("%s%s as %s: %d, want %d", version, call, who.name, w.Code, who.want)
				}
			}
		}
	}
}
