package node

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"slices"
	"time"

	"shoal/internal/host/durable"
)

const (
	validity    = 800 * 24 * time.Hour // Apple's systems refuse more than 825 days
	renewBefore = 30 * 24 * time.Hour
	clockSkew   = 24 * time.Hour
)

// selfSigned returns the certificate in a file. It replaces one that is missing, damaged,
// about to expire or lacks a name.
func selfSigned(path string, names []string) (tls.Certificate, error) {
	if cert, err := tls.LoadX509KeyPair(path, path); err == nil && usable(cert.Leaf, names) {
		return cert, nil
	}
	data, err := generate(names)
	if err != nil {
		return tls.Certificate{}, err
	}
	if err := durable.Write(path, data); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(data, data)
}

func usable(cert *x509.Certificate, names []string) bool {
	missing := func(name string) bool { return cert.VerifyHostname(name) != nil }
	return time.Now().After(cert.NotBefore) && time.Until(cert.NotAfter) > renewBefore && !slices.ContainsFunc(names, missing)
}

// generate returns a certificate and its key in PEM. It is not a CA, so that trusting it
// does not extend to other sites.
func generate(names []string) ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "shoal dashboard"},
		NotBefore: time.Now().Add(-clockSkew), NotAfter: time.Now().Add(validity),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		BasicConstraintsValid: true,
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}),
	), nil
}
