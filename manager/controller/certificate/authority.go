package certificate

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"shoal/api/ingress"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

const (
	rootYears        = 20
	internalLifetime = 90 * 24 * time.Hour
	clockSkew        = time.Hour // of clients
)

func newKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	return key, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
}

func parseKey(text []byte) (crypto.Signer, error) {
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, errors.New("the stored key is not PEM")
	}
	return x509.ParseECPrivateKey(block.Bytes)
}

func sign(template, parent *x509.Certificate, subject crypto.PublicKey, signer crypto.PrivateKey) ([]byte, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, subject, signer)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), err
}

// planIssuer creates the internal authority and the key of the ACME account.
func planIssuer(v *state.View, now time.Time) (controller.Result, error) {
	if v.Issuer() != nil {
		return controller.Result{}, nil
	}
	rootKey, rootPEM, errRoot := newKey()
	accountKey, accountPEM, errAccount := newKey()
	if err := errors.Join(errRoot, errAccount); err != nil {
		return controller.Result{}, err
	}
	root := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "shoal routes " + rand.Text()[:8]},
		NotBefore: now.Add(-clockSkew), NotAfter: now.AddDate(rootYears, 0, 0),
		KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: true,
	}
	issuer := &state.Issuer{RootKey: rootPEM, AccountKey: accountPEM}
	issuer.RootCert, errRoot = sign(root, root, rootKey.Public(), rootKey)
	issuer.Thumbprint, errAccount = (&acme.Account{PrivateKey: accountKey}).Thumbprint()
	return controller.Result{Changes: []state.Change{state.Put(issuer)}}, errors.Join(errRoot, errAccount)
}

func issueInternal(c *state.Certificate, issuer *state.Issuer, now time.Time) error {
	root, errRoot := ingress.ParseCertificate(issuer.RootCert, issuer.RootKey)
	key, keyPEM, errKey := newKey()
	if err := errors.Join(errRoot, errKey); err != nil {
		return fmt.Errorf("issue an internal certificate: %w", err)
	}
	leaf := &x509.Certificate{
		Subject: pkix.Name{Organization: []string{"shoal"}}, DNSNames: []string{c.Host},
		NotBefore: now.Add(-clockSkew), NotAfter: now.Add(internalLifetime), BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if ip := net.ParseIP(c.Host); ip != nil {
		leaf.DNSNames, leaf.IPAddresses = nil, []net.IP{ip}
	}
	chain, err := sign(leaf, root.Leaf, key.Public(), root.PrivateKey)
	if err != nil {
		return fmt.Errorf("issue an internal certificate: %w", err)
	}
	return install(c, chain, keyPEM, "", now)
}

// install replaces the certificate in c if the new one is usable.
func install(c *state.Certificate, chain, key []byte, directory string, now time.Time) error {
	pair, err := ingress.ParseCertificate(chain, key)
	if err != nil {
		return fmt.Errorf("read the new certificate: %w", err)
	}
	if err := pair.Leaf.VerifyHostname(c.Host); err != nil {
		return err
	}
	// The lifetime counts from now, because backdating can be most of a short one.
	lifetime := pair.Leaf.NotAfter.Sub(now)
	if lifetime <= 0 {
		return errors.New("the new certificate has already expired: check the leader's clock")
	}
	c.PEM, c.NotAfter, c.Directory = slices.Concat(chain, []byte("\n"), key), pair.Leaf.NotAfter, directory
	c.RenewAt, c.RefreshAt = c.NotAfter.Add(-lifetime/3), now.Add(min(lifetime/10, refreshEvery)).UTC()
	return nil
}
