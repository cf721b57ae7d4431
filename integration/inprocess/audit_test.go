package inprocess

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	types "shoal/api"
	"shoal/integration/harness"
	"shoal/internal/net/pki"
)

// audits asks m who changed what, as `shoal audit` does.
func (m *machine) audits() (all []types.Audit) {
	m.t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: m.dialSocket}}
	answer, err := client.Get("http://shoal/shoal/v1/audit?last=10000")
	if err != nil {
		m.t.Fatal(err)
	}
	defer answer.Body.Close()
	if err := json.NewDecoder(answer.Body).Decode(&all); err != nil {
		m.t.Fatal(err)
	}
	return all
}

// certificateOf is what a client with a certificate dials with.
func (m *machine) certificateOf(t *testing.T, name string) *tls.Config {
	t.Helper()
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		t.Fatal(err)
	}
	body, err := json.Marshal(map[string]any{"Name": name, "CSR": csrPEM})
	if err != nil {
		t.Fatal(err)
	}
	local := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: m.dialSocket}}
	answer, err := local.Post("http://shoal/shoal/v1/certificates", "application/json", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var given struct{ Certificate, RootCert []byte }
	if err := json.NewDecoder(answer.Body).Decode(&given); err != nil {
		t.Fatal(err)
	}
	own, err := tls.X509KeyPair(given.Certificate, keyPEM)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(given.RootCert)
	return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: roots, MinVersion: tls.VersionTLS13}
}

// clientOf is Docker's client with a certificate, over TCP.
func (m *machine) clientOf(t *testing.T, name string) *client.Client {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: m.certificateOf(t, name)}
	docker, err := client.NewClientWithOpts(client.WithHTTPClient(&http.Client{Transport: transport}), client.WithHost("tcp://"+m.addr+":2377"), client.WithScheme("https"), client.WithAPIVersionNegotiation())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { docker.Close() })
	return docker
}

func TestWhoChangedWhatIsWrittenDown(t *testing.T) {
	t.Parallel()
	c := form(t, 2, 1)
	manager, other := c.machines[0], c.machines[1]
	const canary = "a canary that nobody must see"
	if _, err := other.api.SecretCreate(t.Context(), swarm.SecretSpec{Annotations: swarm.Annotations{Name: "password"}, Data: []byte(canary)}); err != nil {
		t.Fatal(err)
	}
	harness.Create(t, manager.api, harness.Spec("web", 1, "serve", canary))
	for n := range uint64(5) {
		harness.Scale(t, other.api, "web", n+2)
	}
	if err := manager.api.ServiceRemove(t.Context(), "web"); err != nil {
		t.Fatal(err)
	}
	if err := manager.api.ServiceRemove(t.Context(), "web"); err == nil {
		t.Error("removed twice")
	}
	alice := manager.clientOf(t, "alice")
	if _, err := alice.SecretCreate(t.Context(), swarm.SecretSpec{Annotations: swarm.Annotations{Name: "hers"}, Data: []byte(canary)}); err != nil {
		t.Fatal(err)
	}
	joins, mine := 0, map[string]int{}
	for _, a := range manager.audits() {
		text := fmt.Sprint(a)
		if strings.Contains(text, canary) || a.At.IsZero() {
			t.Errorf("record %s", text)
		}
		if strings.HasPrefix(a.Who, "join token from 127.") {
			joins++
			continue
		}
		if a.Action == "" || strings.Contains(a.Action, "/") {
			t.Errorf("record %s is no sentence", text)
		}
		if a.Who == "certificate alice (admin)" && a.What[0] == "put secret hers" {
			mine["hers"]++
			continue
		}
		if !strings.HasPrefix(a.Who, "uid ") || !strings.Contains(a.Who, " on node ") {
			t.Errorf("made by %q", a.Who)
		}
		mine[strings.Join(a.What, ", ")]++
	}
	if joins != 2 || mine["put secret password"] != 1 || mine["put service web"] != 6 || mine["hers"] != 1 || mine["put credential alice"] != 1 || mine["remove service web"] != 1 {
		t.Errorf("%d joins, changes %v", joins, mine)
	}
}
