package assignment

import "time"

// CertificatePath is where a node serves the Validity of its own certificate to managers.
const CertificatePath = "/rpc/node-certificate"

// Validity is the lifetime of a node's certificate.
type Validity struct {
	NotBefore time.Time `json:"notBefore"`
	NotAfter  time.Time `json:"notAfter"`
}

// RenewalOverdue reports whether 90% of the lifetime have passed. A node renews after 80% at the latest.
func (v Validity) RenewalOverdue(now time.Time) bool {
	return v.NotAfter.Sub(now) < v.NotAfter.Sub(v.NotBefore)/10
}
