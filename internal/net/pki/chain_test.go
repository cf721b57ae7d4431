package pki

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/containerd/errdefs"
)

// succeed makes a root that takes the place of old.
func succeed(t testing.TB, old *Root) *Root {
	t.Helper()
	next := newRoot(t)
	cross, err := old.CrossSign(next, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	next.Cross = append(cross, old.Cross...)
	return next
}

// trusting is a credential from one root on a node that trusts another.
func trusting(t testing.TB, issuer, trusted *Root, identity Identity) *Credential {
	t.Helper()
	keyPEM, certPEM := issue(t, issuer, identity, time.Now())
	c, err := NewCredential("", nil, keyPEM, certPEM, trusted.CertPEM)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// shake has two credentials greet each other, and returns what each end says.
func shake(server Server, client Client) error {
	a, b := net.Pipe()
	defer a.Close()
	defer b.Close()
	served := make(chan error, 1)
	go func() {
		conn := tls.Server(a, ServerTLS(server))
		err := conn.HandshakeContext(context.Background())
		if err == nil {
			_, err = conn.Write([]byte("x")) // a client's certificate is refused after its handshake
		}
		served <- errors.Join(err, a.Close())
	}()
	conn := tls.Client(b, ClientTLS(client))
	_, err := conn.Read(make([]byte, 1))
	b.Close()
	if fault := <-served; fault != nil && err != nil {
		return fmt.Errorf("server: %w; client: %w", fault, err)
	}
	return err
}

func TestNodesOfTwoRootsUnderstandEachOtherWhileOneReplacesTheOther(t *testing.T) {
	first := newRoot(t)
	second := succeed(t, first)
	third := succeed(t, second)
	stranger := newRoot(t)
	nodes := []struct {
		name            string
		issuer, trusted *Root
		stage           int // nodes of stages that differ by one at most live side by side
	}{
		{"old", first, first, 0},
		{"new certificate", second, first, 1},
		{"done", second, second, 2},
		{"next certificate", third, second, 3},
		{"next done", third, third, 4},
		{"stranger", stranger, stranger, 99},
	}
	for _, server := range nodes {
		for _, client := range nodes {
			apart := max(server.stage, client.stage) - min(server.stage, client.stage)
			err := shake(Server{Credential: trusting(t, server.issuer, server.trusted, manager), Protocols: []string{"h2"}},
				Client{Credential: trusting(t, client.issuer, client.trusted, worker), Protocols: []string{"h2"}})
			if apart <= 1 && err != nil {
				t.Errorf("%s does not speak to %s: %v", client.name, server.name, err)
			}
			if (apart > 50 || server.stage == 4 && client.stage < 2) && err == nil {
				t.Errorf("%s speaks to %s", client.name, server.name)
			}
		}
	}
}

func TestClientsThatKnowOnlyTheOldRootGoOn(t *testing.T) {
	old := newRoot(t)
	next := succeed(t, old)
	shown := trusting(t, next, next, manager)
	certs, err := shown.GetCertificate(nil)
	if err != nil {
		t.Fatal(err)
	}
	roots, between := x509.NewCertPool(), x509.NewCertPool()
	roots.AddCert(old.Cert)
	for _, der := range certs.Certificate[1:] {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		between.AddCert(cert)
	}
	// As the docker command line checks, by the standard library's rules.
	if _, err := shown.Leaf().Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, DNSName: "m1"}); err != nil {
		t.Error(err)
	}
}

func TestTrustTakesOnlyARootThatTheCertificateHoldsUnder(t *testing.T) {
	old := newRoot(t)
	next := succeed(t, old)
	dir := t.TempDir()
	c := newCredentialAt(t, old, worker, dir, time.Now())
	if err := c.Trust(next.CertPEM); !errdefs.IsInvalidArgument(err) || !bytes.Equal(c.RootPEM(), old.CertPEM) {
		t.Fatalf("a root that has not signed its certificate: err %v", err)
	}
	keyPEM, certPEM := issue(t, next, worker, time.Now())
	if err := c.Replace(keyPEM, certPEM); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(c.Issuer().RawSubjectPublicKeyInfo, next.Cert.RawSubjectPublicKeyInfo) {
		t.Error("the issuer is not the next root")
	}
	changed := c.Changed()
	if err := c.Trust(next.CertPEM); err != nil {
		t.Fatal(err)
	}
	<-changed
	loaded, err := LoadCredential(dir, nil)
	if err != nil || !bytes.Equal(loaded.RootPEM(), next.CertPEM) || !bytes.Equal(loaded.CertPEM(), certPEM) {
		t.Errorf("on disk is another state, err %v", err)
	}
}

func TestNobodyButTheRootVouchesForAnother(t *testing.T) {
	root, evil := newRoot(t), newRoot(t)
	keyPEM, csrPEM, err := NewKeyAndCSR()
	if err != nil {
		t.Fatal(err)
	}
	leafPEM, err := root.Sign(csrPEM, worker, time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	// A worker's certificate used as if it could sign roots.
	leaf, err := ParseCert(leafPEM)
	if err != nil {
		t.Fatal(err)
	}
	keys, err := parseKeys(keyPEM)
	if err != nil {
		t.Fatal(err)
	}
	cross, err := (&Root{Cert: leaf, key: keys[0]}).CrossSign(evil, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	_, forged := issue(t, evil, manager, time.Now())
	if _, _, err := ReadEarlier(append(append(forged, cross...), leafPEM...), root.CertPEM); !errdefs.IsPermissionDenied(err) {
		t.Errorf("err %v", err)
	}
}

func TestExpiredCertificatesMeetOnlyWhileBothAre(t *testing.T) {
	old := time.Now().Add(-400 * 24 * time.Hour)
	root, err := NewRoot(old)
	if err != nil {
		t.Fatal(err)
	}
	expired := func(i Identity) *Credential { return newCredentialAt(t, root, i, "", old) }
	for _, c := range []struct {
		name           string
		server, client *Credential
		protocol       string
		want           bool
	}{
		{"both were off", expired(manager), expired(manager), "raft", true},
		{"the server has a new one", newCredential(t, root, manager), expired(manager), "raft", false},
		{"the client has a new one", expired(manager), newCredential(t, root, manager), "raft", false},
		{"another protocol", expired(manager), expired(manager), "h2", false},
	} {
		err := shake(Server{Credential: c.server, Protocols: []string{"h2", "raft"}, Late: []string{"raft"}},
			Client{Credential: c.client, Protocols: []string{c.protocol}, Late: c.protocol == "raft"})
		if (err == nil) != c.want {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
