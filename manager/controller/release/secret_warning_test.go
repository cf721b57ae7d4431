package release_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/runspec"
	"shoal/api/stackspec"
)

// warningsOfSecret returns the warnings of deploying d with a value of the secret shop_s, and of setting the same value afterwards.
func (c *cluster) warningsOfSecret(d stackspec.Deploy, value []byte) []string {
	d.Spec.Secrets = append(d.Spec.Secrets, swarm.SecretSpec{Name: "shop_s", Data: value})
	var plan stackspec.Plan
	c.ok(c.request(http.MethodPost, shopStack, d, &plan))
	var set api.ValueSet
	c.ok(c.request(http.MethodPost, "/shoal/v1/secrets/shop_s/set", api.ValueSetRequest{Data: value}, &set))
	return slices.Concat(plan.Warnings, set.Warnings)
}

func TestVariableWithAFinalNewlineGetsAWarning(t *testing.T) {
	run(t, func(c *cluster) {
		d := stackspec.Deploy{Spec: numbered(1)}
		s := &d.Spec.Services[0]
		file := &swarm.SecretReferenceFileTarget{Name: runspec.UnmountedPrefix + "s", UID: "0", GID: "0"}
		s.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretName: "shop_s", File: file}}
		s.Run = &runspec.Spec{Env: []runspec.EnvVar{{Name: "PASSWORD", Secret: file.Name}}}
		for value, want := range map[string]int{"pw\n": 2, "pw\r\n": 2, "pw": 0, "two\nlines\n": 0} {
			got := strings.Join(c.warningsOfSecret(d, []byte(value)), "\n")
			if strings.Count(got, "variable PASSWORD ends with the newline of secret shop_s") != want {
				t.Errorf("%q: got %q, want %d warnings", value, got, want)
			}
		}
	})
}

func TestCertificateWithoutItsIssuerGetsAWarning(t *testing.T) {
	run(t, func(c *cluster) {
		d := stackspec.Deploy{Spec: numbered(1)}
		d.Spec.Services[0].Routes = []ingress.Route{{Host: "shop.test", Port: 80, TLSSecret: "shop_s"}}
		public, private, _ := ed25519.GenerateKey(rand.Reader)
		key, err := x509.MarshalPKCS8PrivateKey(private)
		c.ok(err)
		leaf := &x509.Certificate{Subject: pkix.Name{CommonName: "shop.test"}, DNSNames: []string{"shop.test"}}
		for issuer, want := range map[string]int{"shop.test": 0, "Intermediate": 2} {
			der, err := x509.CreateCertificate(rand.Reader, leaf, &x509.Certificate{Subject: pkix.Name{CommonName: issuer}}, public, private)
			c.ok(err)
			value := slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
			got := strings.Join(c.warningsOfSecret(d, value), "\n")
			if strings.Count(got, "secret shop_s lacks the certificate of its issuer") != want {
				t.Errorf("issued by %s: got %q, want %d warnings", issuer, got, want)
			}
		}
	})
}
