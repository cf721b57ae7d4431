package pki

import (
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"

	"shoal/internal/text/lazyregexp"
)

// MaxNames limits the extra names in a certificate, which is sent in every handshake.
const MaxNames = 32

const maxNameLength = 253 // of DNS

const dnsLabel = `[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?`

var dnsName = lazyregexp.New(`^` + dnsLabel + `(\.` + dnsLabel + `)*$`)

// CheckName validates an extra name for a certificate. Its error continues a sentence about the name.
func CheckName(name string) error {
	if net.ParseIP(name) == nil && (len(name) > maxNameLength || !dnsName.MatchString(name)) {
		return errors.New("must be a DNS name or an IP address, without a port")
	}
	return nil
}

func hasName(cert *x509.Certificate, name string) bool {
	if ip := net.ParseIP(name); ip != nil {
		return slices.ContainsFunc(cert.IPAddresses, ip.Equal)
	}
	return slices.ContainsFunc(cert.DNSNames, func(have string) bool { return strings.EqualFold(have, name) })
}
