package ca

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/pki"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// cfssl is a CA outside that speaks as cfssl does.
type cfssl struct {
	*httptest.Server
	root   *pki.Root
	asked  atomic.Int32
	refuse string                       // say this instead of signing
	forge  func(*pki.Identity, *[]byte) // changes what is signed
}

func newCfssl(t *testing.T) *cfssl {
	t.Helper()
	root, err := pki.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	c := &cfssl{root: root, forge: func(*pki.Identity, *[]byte) {}}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /api/v1/cfssl/info", func(w http.ResponseWriter, _ *http.Request) { answer(w, root.CertPEM, nil) })
	mux.HandleFunc("POST /api/v1/cfssl/sign", func(w http.ResponseWriter, r *http.Request) {
		c.asked.Add(1)
		if c.refuse != "" {
			answer(w, nil, errors.New(c.refuse))
			return
		}
		certPEM, err := c.sign(r)
		answer(w, certPEM, err)
	})
	c.Server = httptest.NewUnstartedServer(mux)
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		t.Fatal(err)
	}
	certPEM, err := root.Sign(csrPEM, pki.Identity{NodeID: "ca", Role: pki.RoleManager, ClusterID: "outside"}, time.Hour, time.Now(), "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		t.Fatal(err)
	}
	c.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	c.StartTLS()
	t.Cleanup(c.Close)
	return c
}

func answer(w http.ResponseWriter, certPEM []byte, err error) {
	reply := map[string]any{"success": err == nil, "result": map[string]string{"certificate": string(certPEM)}, "errors": []any{}}
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		reply["errors"] = []any{map[string]any{"code": 5100, "message": err.Error()}}
	}
	_ = json.NewEncoder(w).Encode(reply) // the client finds out
}

func (c *cfssl) sign(r *http.Request) ([]byte, error) {
	var request struct { // cfssl's names, written out: the client must not agree with itself only
		Request string   `json:"certificate_request"`
		Profile string   `json:"profile"`
		Hosts   []string `json:"hosts"`
		Subject struct {
			CN    string `json:"CN"`
			Names []struct {
				O  string `json:"O"`
				OU string `json:"OU"`
			} `json:"names"`
		} `json:"subject"`
	}
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		return nil, err
	}
	csrPEM := []byte(request.Request)
	if request.Profile == "CA" {
		return c.certifyRoot(csrPEM)
	}
	if len(request.Subject.Names) != 1 {
		return nil, errors.New("want one name")
	}
	name := request.Subject.Names[0]
	identity := pki.Identity{NodeID: request.Subject.CN, Role: pki.Role(strings.TrimPrefix(name.OU, "shoal-")), ClusterID: name.O}
	c.forge(&identity, &csrPEM)
	return c.root.Sign(csrPEM, identity, 2*time.Hour, time.Now(), request.Hosts...)
}

func (c *cfssl) certifyRoot(csrPEM []byte) ([]byte, error) {
	block, _ := pem.Decode(csrPEM)
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return nil, err
	}
	return c.root.CrossSign(&pki.Root{Cert: &x509.Certificate{RawSubject: request.RawSubject, PublicKey: request.PublicKey, NotAfter: c.root.Cert.NotAfter}}, time.Now())
}

// at is how a spec names the CA.
func (c *cfssl) at(certPEM []byte) []*swarm.ExternalCA {
	return []*swarm.ExternalCA{{Protocol: swarm.ExternalCAProtocolCFSSL, URL: c.URL + "/api/v1/cfssl/sign", CACert: string(certPEM)}}
}

// foundOutside is a cluster whose root belongs to c.
func (c *cfssl) foundOutside(t *testing.T) *fixture {
	t.Helper()
	cluster, err := NewCluster(t.Context(), Founding{Spec: swarm.Spec{CAConfig: swarm.CAConfig{ExternalCAs: c.at(c.root.CertPEM)}}}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	manager, certPEM, err := FirstNode(t.Context(), cluster, request(t), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if got, want := identityIn(t, certPEM), (pki.Identity{NodeID: manager.ID, Role: pki.RoleManager, ClusterID: cluster.ID}); got != want {
		t.Errorf("first certificate is of %v, want %v", got, want)
	}
	f := &fixture{store: statetest.New(cluster, manager), cluster: cluster, manager: manager}
	if f.CA, err = New(Config{Store: f.store}); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *fixture) reconfigure(t *testing.T, config swarm.CAConfig) error {
	t.Helper()
	apply, err := f.Reconfigure(t.Context(), f.store.View().Cluster(), config)
	if err != nil || apply == nil {
		return err
	}
	next, err := apply(f.store.View().Cluster())
	if err == nil {
		f.store.Put(next)
	}
	return err
}

// finishRoot has all nodes renew, and the root replaced.
func (f *fixture) finishRoot(t *testing.T) *state.Cluster {
	t.Helper()
	f.renewAll()
	changes, err := planRoot(f.store.View())
	if err != nil || len(changes) == 0 {
		t.Fatalf("planRoot: %v, %v", changes, err)
	}
	f.store.Apply(changes...)
	return f.store.View().Cluster()
}

func TestAClusterWhoseRootKeyIsOutside(t *testing.T) {
	c := newCfssl(t)
	f := c.foundOutside(t)
	if len(f.cluster.RootKey) != 0 || string(f.cluster.RootCert) != string(c.root.CertPEM) {
		t.Error("the cluster made a root of its own")
	}
	join := request(t)
	join.Token = f.tokens(t).Worker
	joined, err := f.Join(t.Context(), join, somewhere(2))
	if err != nil {
		t.Fatal(err)
	}
	if _, got, err := pki.ReadEarlier(joined.Certificate, c.root.CertPEM); err != nil || got.NodeID != joined.NodeID || got.Role != pki.RoleWorker {
		t.Errorf("joined as %v: %v", got, err)
	}
	before := c.asked.Load()
	c.refuse = "out of ink"
	other := request(t)
	other.Token = join.Token
	_, err = f.Join(t.Context(), other, somewhere(3))
	if err == nil || !strings.Contains(err.Error(), c.URL+"/api/v1/cfssl/sign") || !strings.Contains(err.Error(), "out of ink") {
		t.Errorf("the error does not say who refused, and why: %v", err)
	}
	nodes := 0
	for range f.store.View().Nodes() {
		nodes++
	}
	if nodes != 2 || c.asked.Load() != before+1 {
		t.Errorf("%d nodes, want 2: one that got no certificate must not be in state", nodes)
	}
}

func TestWhatComesBackFromOutsideIsChecked(t *testing.T) {
	c := newCfssl(t)
	f := c.foundOutside(t)
	peer := pki.Identity{NodeID: f.manager.ID, Role: pki.RoleManager, ClusterID: f.cluster.ID}
	_, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		t.Fatal(err)
	}
	_, foreignCSR, err := pki.NewKeyAndCSR()
	if err != nil {
		t.Fatal(err)
	}
	genuine := c.root
	another, err := pki.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for name, forge := range map[string]func(*pki.Identity, *[]byte){
		"another node":    func(i *pki.Identity, _ *[]byte) { i.NodeID = "x" },
		"another role":    func(i *pki.Identity, _ *[]byte) { i.Role = pki.RoleWorker },
		"another cluster": func(i *pki.Identity, _ *[]byte) { i.ClusterID = "x" },
		"another key":     func(_ *pki.Identity, csr *[]byte) { *csr = foreignCSR },
		"another root":    func(*pki.Identity, *[]byte) { c.root = another },
	} {
		c.forge = forge
		if _, err := f.Renew(t.Context(), peer, csrPEM); !errdefs.IsPermissionDenied(err) || !strings.Contains(err.Error(), c.URL) {
			t.Errorf("%s: err %v", name, err)
		}
		c.root = genuine
	}
	c.forge = func(*pki.Identity, *[]byte) {}
	if _, err := f.Renew(t.Context(), peer, csrPEM); err != nil {
		t.Errorf("the genuine one: %v", err)
	}
}

func TestTheRootGoesOutsideAndComesBack(t *testing.T) {
	f, c := newFixture(t), newCfssl(t)
	first := f.store.View().Cluster()
	if err := f.reconfigure(t, swarm.CAConfig{SigningCACert: string(c.root.CertPEM), ExternalCAs: c.at(nil)}); err != nil {
		t.Fatal(err)
	}
	outside := f.finishRoot(t)
	if len(outside.RootKey) != 0 || len(outside.TokenKey) == 0 || string(outside.RootCert) != string(c.root.CertPEM) {
		t.Error("the cluster's root is not the one outside")
	}
	if role, err := roleOf(outside, f.tokens(t).Manager, time.Now()); role != pki.RoleManager || err != nil {
		t.Errorf("its join token: %v, %v", role, err)
	}
	peer := pki.Identity{NodeID: f.manager.ID, Role: pki.RoleManager, ClusterID: f.cluster.ID}
	_, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		t.Fatal(err)
	}
	renewed, err := f.Renew(t.Context(), peer, csrPEM)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := pki.ReadEarlier(renewed.Certificate, first.RootCert); err != nil {
		t.Errorf("who trusts the first root refuses it: %v", err)
	}
	if err := f.reconfigure(t, swarm.CAConfig{ForceRotate: 1}); err != nil {
		t.Fatal(err)
	}
	if renewed, err = f.Renew(t.Context(), peer, csrPEM); err != nil {
		t.Fatal(err)
	}
	if _, _, err := pki.ReadEarlier(renewed.Certificate, c.root.CertPEM); err != nil {
		t.Errorf("who trusts the root outside refuses the next: %v", err)
	}
	back := f.finishRoot(t)
	if len(back.RootKey) == 0 || len(back.TokenKey) != 0 || len(back.Spec.CAConfig.ExternalCAs) != 0 {
		t.Error("the root did not come back")
	}
}

func TestExternalCAsThatCannotSignAreRefusedAtOnce(t *testing.T) {
	f, c := newFixture(t), newCfssl(t)
	good := string(c.root.CertPEM)
	for want, config := range map[string]swarm.CAConfig{
		"ExternalCAs[0].URL":         {ExternalCAs: []*swarm.ExternalCA{{URL: "http://x"}}},
		"ExternalCAs[0].Protocol":    {ExternalCAs: []*swarm.ExternalCA{{Protocol: "x", URL: "https://x"}}},
		"ExternalCAs[0].Options":     {ExternalCAs: []*swarm.ExternalCA{{URL: "https://x", Options: map[string]string{"a": "b"}}}},
		"ExternalCAs[0].CACert":      {ExternalCAs: []*swarm.ExternalCA{{URL: "https://x", CACert: "x"}}},
		"ExternalCAs[0]: is null":    {ExternalCAs: []*swarm.ExternalCA{nil}},
		"no CA matches":              {ExternalCAs: c.at(c.root.CertPEM)},
		"https://127.0.0.1:1/sign":   {ExternalCAs: []*swarm.ExternalCA{{URL: "https://127.0.0.1:1/sign"}}},
		"the root key is missing":    {SigningCACert: good},
		"certificate signed by unkn": {ExternalCAs: c.at(f.cluster.RootCert)}, // this host does not know the CA's server
	} {
		if err := f.reconfigure(t, config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, err %v", want, err)
		}
	}
	if got := f.store.View().Cluster(); len(got.Spec.CAConfig.ExternalCAs) != 0 || got.NextRoot != nil {
		t.Error("something of it was taken")
	}
}
