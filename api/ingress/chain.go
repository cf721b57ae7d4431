package ingress

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"unicode"
)

const certificateBlock = "CERTIFICATE"

// ParseCertificate reads a chain and its key from PEM files, in any order. The certificate of
// the first key starts the chain, and each one is followed by its issuer.
func ParseCertificate(files ...[]byte) (tls.Certificate, error) {
	text := plainPEM(bytes.Join(files, []byte("\n")))
	certificates := certificatesIn(text)
	for i, der := range certificates {
		pair, err := tls.X509KeyPair(pem.EncodeToMemory(&pem.Block{Type: certificateBlock, Bytes: der}), text)
		if err == nil {
			pair.Certificate = append(pair.Certificate, sortIssuers(pair.Leaf, slices.Delete(certificates, i, i+1))...)
			return pair, nil
		}
	}
	return tls.X509KeyPair(text, text) // for its error
}

// plainPEM repairs PEM files as editors save and users concatenate them. PEM is ASCII, so dropping
// NUL and non-ASCII bytes decodes UTF-16 and removes byte order marks, also in a mix of files.
func plainPEM(text []byte) []byte {
	text = slices.DeleteFunc(slices.Clone(text), func(c byte) bool { return c == 0 || c > unicode.MaxASCII })
	// Concatenating files without final newlines joins two markers, and PEM decoders skip both blocks.
	return bytes.ReplaceAll(text, []byte("-----BEGIN "), []byte("\n-----BEGIN "))
}

// certificatesIn returns the distinct certificates of a PEM file as DER.
func certificatesIn(text []byte) (certificates [][]byte) {
	for {
		block, rest := pem.Decode(text)
		if block == nil {
			return certificates
		}
		isRepeated := slices.ContainsFunc(certificates, func(der []byte) bool { return bytes.Equal(der, block.Bytes) })
		if block.Type == certificateBlock && !isRepeated {
			certificates = append(certificates, block.Bytes)
		}
		text = rest
	}
}

// sortIssuers orders others from the issuer of leaf upwards. The rest comes last, because clients may find another path through it.
func sortIssuers(leaf *x509.Certificate, others [][]byte) (chain [][]byte) {
	for last := leaf; ; {
		i, issuer := findIssuer(last, others)
		if issuer == nil {
			return append(chain, others...)
		}
		chain = append(chain, others[i])
		others = slices.Delete(others, i, i+1)
		last = issuer
	}
}

// findIssuer returns the first of candidates whose subject has issued c, with its index, or nil.
func findIssuer(c *x509.Certificate, candidates [][]byte) (int, *x509.Certificate) {
	for i, der := range candidates {
		candidate, err := x509.ParseCertificate(der)
		if err == nil && bytes.Equal(candidate.RawSubject, c.RawIssuer) {
			return i, candidate
		}
	}
	return 0, nil
}

// LacksIssuer reports whether a parsed chain has neither a self-signed certificate for the host nor that of its issuer.
func LacksIssuer(pair tls.Certificate) bool {
	_, issuer := findIssuer(pair.Leaf, pair.Certificate)
	return issuer == nil
}
