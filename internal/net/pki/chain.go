package pki

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"
)

// When the root is replaced, the old one certifies the key of the new one. Such
// cross certificates travel behind each node's own, so that whoever still trusts
// the old root accepts what the new one has signed.

// maxCross bounds how many of them a peer can make this node look at.
const maxCross = 4

// anchors are root and those of others that it vouches for, be it by way of
// each other. Length limits of paths are not looked at: roots of clusters that
// began before there was a way to replace them allow none.
func anchors(root *x509.Certificate, others []*x509.Certificate) []*x509.Certificate {
	found := []*x509.Certificate{root}
	others = others[:min(len(others), maxCross)]
	for i := 0; i < len(found); i++ {
		for _, c := range others {
			if c.IsCA && !slices.ContainsFunc(found, c.Equal) && c.CheckSignatureFrom(found[i]) == nil {
				found = append(found, c)
			}
		}
	}
	return found
}

// issuerOf is the certificate whose key has signed leaf: root, or one that it
// vouches for. The time is not looked at.
func issuerOf(leaf, root *x509.Certificate, others []*x509.Certificate) (*x509.Certificate, error) {
	err := fmt.Errorf("no issuer: %w", errdefs.ErrInvalidArgument)
	for _, anchor := range anchors(root, others) {
		if err = leaf.CheckSignatureFrom(anchor); err == nil {
			return anchor, nil
		}
	}
	return nil, err
}

// verifyChain checks what a peer has shown, its own certificate first.
func verifyChain(root *x509.Certificate, chain []*x509.Certificate, usage x509.ExtKeyUsage, at time.Time) error {
	pool := x509.NewCertPool()
	for _, anchor := range anchors(root, chain[1:]) {
		pool.AddCert(anchor)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: pool, KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: at})
	return err
}

// parseChain reads PEM certificates, a node's own first.
func parseChain(chainPEM []byte) (chain []*x509.Certificate, err error) {
	for rest := bytes.TrimSpace(chainPEM); len(rest) > 0 || len(chain) == 0; rest = bytes.TrimSpace(rest) {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil || block.Type != pemCertificate || len(chain) > maxCross {
			return nil, fmt.Errorf("expected 1 to %d PEM blocks %q: %w", maxCross+1, pemCertificate, errdefs.ErrInvalidArgument)
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", err, errdefs.ErrInvalidArgument)
		}
		chain = append(chain, cert)
	}
	return chain, nil
}

func encodeChain(chain []*x509.Certificate) (out []byte) {
	for _, c := range chain {
		out = append(out, encodeCert(c.Raw)...)
	}
	return out
}

// ReadEarlier reads a certificate that a cluster with this root has issued,
// whether or not it has expired, with the cross certificates behind it.
func ReadEarlier(chainPEM, rootPEM []byte) (*x509.Certificate, Identity, error) {
	root, err := ParseCert(rootPEM)
	if err != nil {
		return nil, Identity{}, fmt.Errorf("root certificate: %w", err)
	}
	chain, err := parseChain(chainPEM)
	if err != nil {
		return nil, Identity{}, fmt.Errorf("certificate: %w", err)
	}
	if _, err := issuerOf(chain[0], root, chain[1:]); err != nil {
		return nil, Identity{}, fmt.Errorf("certificate: not issued by this cluster: %w: %w", err, errdefs.ErrPermissionDenied)
	}
	identity, err := IdentityOf(chain[0])
	if err != nil {
		return nil, Identity{}, fmt.Errorf("certificate: %w", err)
	}
	return chain[0], identity, nil
}

// CrossSign certifies the key of the root that is to take this one's place.
func (r *Root) CrossSign(next *Root, now time.Time) ([]byte, error) {
	until := next.Cert.NotAfter
	if until.After(r.Cert.NotAfter) {
		until = r.Cert.NotAfter
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber:          serial(),
		RawSubject:            next.Cert.RawSubject,
		SubjectKeyId:          next.Cert.SubjectKeyId,
		NotBefore:             now.Add(-backdate),
		NotAfter:              until,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
	}, r.Cert, next.Cert.PublicKey, r.key)
	if err != nil {
		return nil, fmt.Errorf("cross-sign the new root: %w", err)
	}
	return encodeCert(der), nil
}
