package node

import (
	"crypto/tls"
	"testing"
	"time"

	"shoal/internal/net/pki"
	"shoal/node/listener"
)

// Every door against certificates that are good in all ways but one. What the
// client thinks of the node plays no part: it is an attacker's.
func TestDoorsByFlaw(t *testing.T) {
	h := newHall(t)
	stranger, err := pki.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	good := pki.Identity{NodeID: "m1", Role: pki.RoleManager, ClusterID: "c1"}
	in := func(cluster string) pki.Identity { i := good; i.ClusterID = cluster; return i }
	for _, c := range []struct {
		flaw     string
		root     *pki.Root
		identity pki.Identity
		issued   time.Duration // from now; good for an hour
		open     bool
	}{
		{"none", h.root, good, 0, true},
		{"another root", stranger, good, 0, false},
		{"another cluster", h.root, in("c2"), 0, false},
		{"expired", h.root, good, -2 * time.Hour, false},
		{"not good yet", h.root, good, 2 * time.Hour, false},
	} {
		keyPEM, csrPEM, err := pki.NewKeyAndCSR()
		if err != nil {
			t.Fatal(err)
		}
		certPEM, err := c.root.Sign(csrPEM, c.identity, time.Hour, time.Now().Add(c.issued))
		if err != nil {
			t.Fatal(err)
		}
		own, err := pki.NewCredential("", nil, keyPEM, certPEM, c.root.CertPEM)
		if err != nil {
			t.Fatal(err)
		}
		for _, protocol := range []string{listener.ProtocolRaft, listener.ProtocolSession, listener.ProtocolRPC, listener.ProtocolHTTP} {
			h.greet(protocol)
			got, err := h.dial(&tls.Config{InsecureSkipVerify: true, NextProtos: []string{protocol}, GetClientCertificate: own.GetClientCertificate}) //nolint:gosec // see above
			if open := err == nil && got == protocol; open != c.open {
				t.Errorf("%s with flaw %q: read %q, %v; open should be %v", protocol, c.flaw, got, err, c.open)
			}
		}
	}
}
