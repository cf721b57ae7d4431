package dnschallenge

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"shoal/api/ingress"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func newSolver(provider ingress.DNSProvider, credentials string, transport http.RoundTripper) (*Solver, error) {
	secret := &state.Secret{}
	secret.ID = "id"
	secret.Spec.Name = "dns"
	secret.Spec.Data = []byte(credentials)
	return New(statetest.View(secret), ingress.DNSSettings{Provider: provider, Secret: "dns", Resolver: "127.0.0.1:1"}, transport)
}

// cloudflareAPI has one zone, and records the changes that it is asked for.
type cloudflareAPI struct{ changes []string }

func (api *cloudflareAPI) RoundTrip(r *http.Request) (*http.Response, error) {
	const record = `{"id": "r1", "type": "TXT", "name": "_acme-challenge.a.test", "content": "\"value\""}`
	w := httptest.NewRecorder()
	switch {
	case r.Header.Get("Authorization") != "Bearer "+strings.Repeat("t", 40):
		http.Error(w, `{"errors": [{"code": 9109}]}`, http.StatusForbidden)
	case strings.HasSuffix(r.URL.Path, "/zones"):
		fmt.Fprint(w, `{"result": [{"id": "z1", "name": "a.test"}]}`)
	case r.Method == http.MethodGet:
		fmt.Fprint(w, `{"result": [`+record+`]}`)
	default:
		change := r.Method + " " + r.URL.Path
		if r.Body != nil {
			body, _ := io.ReadAll(r.Body)
			change += " " + string(body)
		}
		api.changes = append(api.changes, change)
		fmt.Fprint(w, `{"result": `+record+`}`)
	}
	return w.Result(), nil
}

func TestCloudflare(t *testing.T) {
	api := &cloudflareAPI{}
	solver, err := newSolver(ingress.Cloudflare, "\ufeff"+strings.Repeat("t", 40)+"\r\n", api)
	if err != nil {
		t.Fatal(err)
	}
	record := state.ChallengeRecord{Zone: "a.test.", Name: "_acme-challenge.a.test.", Value: "value"}
	for _, err := range []error{solver.Create(t.Context(), record), solver.Remove(t.Context(), record)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	want := []string{`"name":"_acme-challenge","content":"\"value\""`, "DELETE /client/v4/zones/z1/dns_records/r1"}
	if !slices.EqualFunc(api.changes, want, strings.Contains) {
		t.Errorf("got %q, want %q", api.changes, want)
	}
}

func TestInvalidCredentialsAreNotQuoted(t *testing.T) {
	for _, provider := range []ingress.DNSProvider{ingress.Cloudflare, ingress.RFC2136} {
		for _, text := range []string{"", "TOKEN=hunter22", `key "k" { algorithm hmac-md5; secret "hunter22"; };`} {
			if _, err := newSolver(provider, text, nil); err == nil || strings.Contains(err.Error(), "hunter") {
				t.Errorf("%s with %q: %v", provider, text, err)
			}
		}
	}
}
