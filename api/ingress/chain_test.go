package ingress

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"strings"
	"testing"
)

// testChain returns PEM files for a root, an intermediate, a leaf, and the key of the leaf.
func testChain(t *testing.T) (root, intermediate, leaf, key string) {
	t.Helper()
	var parent *x509.Certificate
	var signer ed25519.PrivateKey
	issue := func(name string) string {
		public, private, _ := ed25519.GenerateKey(rand.Reader)
		template := &x509.Certificate{Subject: pkix.Name{CommonName: name}}
		if parent == nil {
			parent = template
			signer = private
		}
		der, err := x509.CreateCertificate(rand.Reader, template, parent, public, signer)
		if err != nil {
			t.Fatal(err)
		}
		parent = template
		signer = private
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	root = issue("root")
	intermediate = issue("intermediate")
	leaf = issue("leaf")
	der, err := x509.MarshalPKCS8PrivateKey(signer)
	if err != nil {
		t.Fatal(err)
	}
	return root, intermediate, leaf, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

func TestChainsAsPeopleSaveThem(t *testing.T) {
	root, intermediate, leaf, key := testChain(t)
	const whole = "leaf intermediate root"
	trim := strings.TrimSpace
	for name, test := range map[string]struct{ text, want string }{
		"in order":           {leaf + intermediate + root + key, whole},
		"one joined line":    {leaf + trim(intermediate) + root + key, whole},
		"no final newlines":  {trim(leaf) + trim(intermediate) + trim(root) + trim(key), whole},
		"reversed":           {key + root + intermediate + leaf, whole},
		"root in the middle": {leaf + root + intermediate + key, whole},
		"leaf twice":         {leaf + leaf + intermediate + root + key, whole},
		"Windows":            {strings.ReplaceAll("\ufeff"+trim(leaf)+"\ufeff"+intermediate+"Bag Attributes\n"+root+key, "\n", "\r\n"), whole},
		"UTF-16 and UTF-8":   {"\xff\xfe" + strings.Join(strings.Split(leaf+intermediate, ""), "\x00") + "\x00" + root + key, whole},
		"no root":            {leaf + intermediate + key, "leaf intermediate"},
		"leaf alone":         {leaf + key, "leaf (incomplete)"},
		"no intermediate":    {leaf + root + key, "leaf root (incomplete)"},
		"no leaf":            {intermediate + key, "tls: private key does not match public key"},
	} {
		pair, err := ParseCertificate([]byte(test.text))
		var got []string
		for _, der := range pair.Certificate {
			c, _ := x509.ParseCertificate(der)
			got = append(got, c.Subject.CommonName)
		}
		if err != nil {
			got = append(got, err.Error())
		} else if LacksIssuer(pair) {
			got = append(got, "(incomplete)")
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%s: got %q, want %s", name, got, test.want)
		}
	}
}
