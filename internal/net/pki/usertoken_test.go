package pki

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
)

func TestUserTokenText(t *testing.T) {
	token := NewUserToken(newRoot(t).Cert)
	if parsed, err := ParseUserToken(token.Text()); err != nil || parsed.Hash() != token.Hash() {
		t.Errorf("round trip: %v", err)
	}
	if strings.Contains(fmt.Sprint(token), token.secret) {
		t.Error("printing a token shows its secret")
	}
	for _, text := range []string{"", token.Text() + "0", token.Text()[1:], strings.ToUpper(token.Text())} {
		if _, err := ParseUserToken(text); err == nil || strings.Contains(err.Error(), token.secret) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestUserTokenIsSentOnlyToItsManagers(t *testing.T) {
	own, other := newRoot(t), newRoot(t)
	token := NewUserToken(own.Cert)
	for name, c := range map[string]struct {
		issuer  *Root
		role    Role
		shown   *Root // the root at the end of the server's chain
		trusted *x509.Certificate
		ok      bool
	}{
		"manager":            {own, RoleManager, own, nil, true},
		"worker":             {own, RoleWorker, own, nil, false},
		"another cluster":    {other, RoleManager, other, nil, false},
		"borrowed root":      {other, RoleManager, own, nil, false},
		"after rotation":     {other, RoleManager, other, other.Cert, true},
		"worker, given root": {other, RoleWorker, other, other.Cert, false},
		"not the given root": {own, RoleManager, own, other.Cert, false},
	} {
		leaf := newCredential(t, c.issuer, Identity{NodeID: "n1", Role: c.role, ClusterID: "c1"}).Leaf()
		err := token.ClientTLS(c.trusted).VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf, c.shown.Cert}})
		if (err == nil) != c.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}
