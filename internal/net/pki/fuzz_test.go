package pki

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"
)

// FuzzCertificate: no certificate or request that a stranger makes up is taken for
// one of this cluster.
func FuzzCertificate(f *testing.F) {
	root := newRoot(f)
	own := newCredential(f, root, manager)
	_, csrPEM, err := NewKeyAndCSR()
	if err != nil {
		f.Fatal(err)
	}
	for _, c := range [][]byte{own.CertPEM(), root.CertPEM, newRoot(f).CertPEM, csrPEM} {
		block, _ := pem.Decode(c)
		f.Add(block.Bytes)
	}
	f.Fuzz(func(t *testing.T, der []byte) {
		if key, err := ParseCSR(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})); err == nil {
			if _, err := NodeIDOf(key); err != nil {
				t.Fatal(err)
			}
		}
		cert, err := ParseCert(encodeCert(der))
		if err != nil {
			return
		}
		peer, err := own.verify(tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}, x509.ExtKeyUsageClientAuth, false)
		if err == nil && !bytes.Equal(der, own.Leaf().Raw) {
			t.Fatalf("%s is let in", peer)
		}
	})
}

// TestForgedCertificates: a certificate counts only as the root has signed it.
func TestForgedCertificates(t *testing.T) {
	rounds, _ := strconv.Atoi(os.Getenv("SHOAL_ROUNDS"))
	root := newRoot(t)
	own, node, stranger := newCredential(t, root, manager), newCredential(t, root, worker), newCredential(t, newRoot(t), manager)
	// A node's certificate is no authority: what its key signs is worth nothing.
	keyPEM, err := node.KeyPEM()
	if err != nil {
		t.Fatal(err)
	}
	byNode := &Root{CertPEM: node.CertPEM(), KeyPEM: keyPEM, Cert: node.Leaf(), key: node.now().key}
	_, promoted := issue(t, byNode, manager, time.Now())
	raised, err := ParseCert(promoted)
	if err != nil {
		t.Fatal(err)
	}
	parsed := 0
	for i := range max(rounds, 1000) {
		chain := []*x509.Certificate{raised, node.Leaf()}
		switch i % 8 {
		case 0:
		case 1:
			chain = []*x509.Certificate{stranger.Leaf(), root.Cert}
		default: // one bit of a genuine one
			der := bytes.Clone(node.Leaf().Raw)
			der[rand.IntN(len(der))] ^= 1 << rand.IntN(8) //nolint:gosec // chance is enough
			forged, err := x509.ParseCertificate(der)
			if err != nil {
				continue
			}
			chain = []*x509.Certificate{forged}
		}
		parsed++
		if peer, err := own.verify(tls.ConnectionState{PeerCertificates: chain}, x509.ExtKeyUsageClientAuth, false); err == nil {
			t.Fatalf("round %d: %s is let in", i, peer)
		}
	}
	t.Logf("%d certificates that could be read, none let in", parsed)
}
