package pki

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
)

// A cluster's root may belong to a CA outside: then its key is there, and the
// managers only pass requests on. What comes back is checked here as if the
// network had made it.

// ForeignRoot reads a root whose key is elsewhere. It signs nothing, but it has
// join tokens, which come from tokenKeyPEM.
func ForeignRoot(certPEM, tokenKeyPEM []byte) (*Root, error) {
	cert, err := ParseCert(certPEM)
	if err != nil {
		return nil, fmt.Errorf("root certificate: %w", err)
	}
	if !cert.IsCA {
		return nil, fmt.Errorf("root certificate %q is not a CA certificate: %w", cert.Subject.CommonName, errdefs.ErrInvalidArgument)
	}
	keys, err := parseKeys(tokenKeyPEM)
	if err != nil {
		return nil, fmt.Errorf("token key: %w", err)
	}
	return &Root{Cert: cert, CertPEM: certPEM, key: keys[0]}, nil
}

// Foreign reports whether the key of this root is elsewhere.
func (r *Root) Foreign() bool { return len(r.KeyPEM) == 0 }

// Accept checks a certificate that was made elsewhere with the key of this root:
// it must say what Sign would have said, of the key in the request. It returns
// it as Sign does.
func (r *Root) Accept(certPEM, csrPEM []byte, identity Identity, now time.Time) ([]byte, error) {
	public, err := ParseCSR(csrPEM)
	if err != nil {
		return nil, err
	}
	leaf, err := firstCert(certPEM)
	if err != nil {
		return nil, err
	}
	for _, usage := range extUsages(identity.Role) {
		if err := verifyChain(r.Cert, []*x509.Certificate{leaf}, usage, now); err != nil {
			return nil, fmt.Errorf("the certificate does not verify against root %q: %w: %w", r.Cert.Subject.CommonName, err, errdefs.ErrPermissionDenied)
		}
	}
	got, err := IdentityOf(leaf)
	switch {
	case err != nil:
		return nil, err
	case got != identity:
		return nil, fmt.Errorf("the certificate identifies %s in cluster %s, expected %s in cluster %s: %w", got, got.ClusterID, identity, identity.ClusterID, errdefs.ErrPermissionDenied)
	case leaf.IsCA:
		return nil, fmt.Errorf("the certificate must not be a CA certificate: %w", errdefs.ErrPermissionDenied)
	case !public.Equal(leaf.PublicKey):
		return nil, fmt.Errorf("the certificate's key does not match the request: %w", errdefs.ErrPermissionDenied)
	case leaf.NotAfter.Before(now.Add(MinValidity)):
		return nil, fmt.Errorf("the certificate expires at %s, expected %s or later: %w", leaf.NotAfter.Format(time.RFC3339), MinValidity, errdefs.ErrPermissionDenied)
	}
	return append(encodeCert(leaf.Raw), r.Cross...), nil
}

// CrossCSR asks for a certificate for the key of this root, which is to take the
// place of another: see CrossSign.
func (r *Root) CrossCSR() ([]byte, error) {
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{RawSubject: r.Cert.RawSubject}, r.key)
	if err != nil {
		return nil, fmt.Errorf("create signing request for the next root: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: pemRequest, Bytes: der}), nil
}

// AcceptCross checks what came back for the CrossCSR of the root that is to take
// this one's place.
func (r *Root) AcceptCross(certPEM []byte, next *Root) ([]byte, error) {
	cross, err := firstCert(certPEM)
	if err != nil {
		return nil, err
	}
	if err := cross.CheckSignatureFrom(r.Cert); err != nil {
		return nil, fmt.Errorf("the certificate for the next root is not signed by root %q: %w: %w", r.Cert.Subject.CommonName, err, errdefs.ErrPermissionDenied)
	}
	if !cross.IsCA || !next.key.PublicKey.Equal(cross.PublicKey) || !bytes.Equal(cross.RawSubject, next.Cert.RawSubject) {
		return nil, fmt.Errorf("the cross-signed certificate must be a CA certificate with the new root's key and name %q: %w", next.Cert.Subject, errdefs.ErrPermissionDenied)
	}
	return encodeCert(cross.Raw), nil
}

// firstCert reads a certificate that others may follow.
func firstCert(certPEM []byte) (*x509.Certificate, error) {
	chain, err := parseChain(certPEM)
	if err != nil {
		return nil, fmt.Errorf("certificate: %w", err)
	}
	return chain[0], nil
}
