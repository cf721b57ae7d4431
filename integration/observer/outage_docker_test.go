//go:build docker

package observer

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/api/notify"
	"shoal/integration/harness"
)

// outage is something that happens to a running stack, and that makes the clients of one route suffer.
type outage struct {
	name string
	url  string
	// The problem must have this kind, and this object; "": the lost node.
	kind   notify.Kind
	object string
	// delay is the documented time from which it is listed.
	delay         time.Duration
	begin, repair func(*testing.T, *shop)
}

var outages = []outage{
	{name: "dead node", url: "http://pinned.test/", kind: notify.NodeDown, delay: 30 * time.Second, begin: powerOff, repair: powerOn},
	{name: "service on the dead node", url: "http://pinned.test/", kind: notify.ServiceDown, object: "shop_pinned", delay: time.Minute},
	{
		name: "failing route", url: "http://web.test/api", kind: notify.RouteFailing, object: "web.test/api", delay: 30 * time.Second,
		begin: breakAPI, repair: repairAPI,
	},
	{
		name: "expired certificate", url: "https://secure.test/", kind: notify.CertificateExpiring, object: secureHost,
		begin: storingCertificate(5 * time.Second), repair: storingCertificate(validity),
	},
}

const (
	secureHost = "secure.test"
	validity   = 90 * 24 * time.Hour
)

func powerOff(t *testing.T, s *shop) {
	t.Helper()
	harness.Must(t, s.victim.PowerOff())
}

func powerOn(t *testing.T, s *shop) {
	t.Helper()
	harness.Boot(t, s.victim)
}

// breakAPI makes nginx respond with 500 on one path, while its task stays ready.
func breakAPI(t *testing.T, s *shop) {
	t.Helper()
	harness.Must(t, os.WriteFile(filepath.Join(s.dir, "flags", "broken"), nil, 0o644))
}

func repairAPI(t *testing.T, s *shop) {
	t.Helper()
	harness.Must(t, os.Remove(filepath.Join(s.dir, "flags", "broken")))
}

func storingCertificate(left time.Duration) func(*testing.T, *shop) {
	return func(t *testing.T, s *shop) {
		t.Helper()
		harness.Shoal(t, s.via, "secret", "set", "shop_pem", s.writeCertificate(t, left))
	}
}

// authority signs the certificates that the clients trust.
type authority struct {
	cert *x509.Certificate
	key  ed25519.PrivateKey
}

func newAuthority(t *testing.T) authority {
	t.Helper()
	public, key, err := ed25519.GenerateKey(rand.Reader)
	harness.Must(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(validity), IsCA: true, BasicConstraintsValid: true}
	template.Subject.CommonName = "observer"
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	harness.Must(t, err)
	cert, err := x509.ParseCertificate(der)
	harness.Must(t, err)
	return authority{cert: cert, key: key}
}

// writeCertificate returns the file with a certificate for secureHost and its key.
func (s *shop) writeCertificate(t *testing.T, left time.Duration) string {
	t.Helper()
	public, key, err := ed25519.GenerateKey(rand.Reader)
	harness.Must(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(time.Now().UnixNano()), DNSNames: []string{secureHost}, NotAfter: time.Now().Add(left)}
	der, err := x509.CreateCertificate(rand.Reader, template, s.authority.cert, public, s.authority.key)
	harness.Must(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	harness.Must(t, err)
	file := filepath.Join(s.dir, "site.pem")
	content := slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
	harness.Must(t, os.WriteFile(file, content, 0o600))
	return file
}
