package state

import (
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
)

// The kinds of Certificate and Issuer.
const (
	KindCertificate Kind = "certificate"
	KindIssuer      Kind = "issuer"
)

// Certificate is the managed certificate of a routed host.
type Certificate struct {
	Host string
	swarm.Meta
	// PEM has the chain and its key. Secret.
	PEM      []byte    `json:",omitempty"`
	NotAfter time.Time `json:",omitzero"`
	// Directory is that of the ACME authority that issued PEM; "": the internal authority.
	Directory string `json:",omitempty"`
	// Error is why the last order failed, and RetryAt when the next one starts.
	Error   string    `json:",omitempty"`
	RetryAt time.Time `json:",omitzero"`
	// RenewAt is when PEM is replaced, and RefreshAt when its authority is next asked for a better time.
	RenewAt   time.Time        `json:",omitzero"`
	RefreshAt time.Time        `json:",omitzero"`
	Order     CertificateOrder `json:",omitzero"`
	// Challenge may exist in its zone. It outlives its order until it has been removed from there.
	Challenge *ChallengeRecord `json:",omitempty"`
}

// ChallengeRecord is the TXT record of a DNS-01 challenge.
type ChallengeRecord struct {
	Zone, Name string // with the final dot
	Value      string
	Provider   ingress.DNSSettings
	// Failures counts the attempts to remove it, and RetryAt is the time of the next.
	Failures int       `json:",omitempty"`
	RetryAt  time.Time `json:",omitzero"`
}

// CertificateOrder is the progress toward the next certificate from an ACME authority.
type CertificateOrder struct {
	// Account is a digest of the ACME settings that the other fields apply to; "": nothing is ordered.
	Account string `json:",omitempty"`
	// URL and Key let a new leader resume an open order.
	URL string `json:",omitempty"`
	Key []byte `json:",omitempty"` // PEM; secret
	// Failures counts all failed attempts since an order was last opened.
	Failures int `json:",omitempty"`
	// Rejections counts the orders that failed, which authorities limit. Rejection is the last one's error.
	Rejections int       `json:",omitempty"`
	Rejection  string    `json:",omitempty"`
	RejectedAt time.Time `json:",omitzero"`
}

// Kind implements Object.
func (*Certificate) Kind() Kind { return KindCertificate }

// Key implements Object.
func (c *Certificate) Key() string { return c.Host }

func (c *Certificate) meta() *swarm.Meta { return &c.Meta }

func certificateKind() kindSpec[*Certificate] {
	return kindSpec[*Certificate]{lowDisk: allowCreate}
}

// Certificate returns the certificate of a host, or nil.
func (v *View) Certificate(host string) *Certificate { return tableGet(v.tables.certificates, host) }

// Certificates yields all certificates by host.
func (v *View) Certificates() iter.Seq[*Certificate] { return tablePrefix(v.tables.certificates, "") }

// Issuer is the one object with the ACME account and the internal authority for routes.
type Issuer struct {
	swarm.Meta
	Thumbprint string `json:",omitempty"` // of the account's key
	RootCert   []byte `json:",omitempty"` // PEM
	RootKey    []byte `json:",omitempty"` // PEM; secret
	AccountKey []byte `json:",omitempty"` // PEM; secret; the same for every authority
}

// Kind implements Object.
func (*Issuer) Kind() Kind { return KindIssuer }

// Key implements Object.
func (*Issuer) Key() string { return string(KindIssuer) }

func (i *Issuer) meta() *swarm.Meta { return &i.Meta }

func issuerKind() kindSpec[*Issuer] {
	return kindSpec[*Issuer]{lowDisk: allowCreate}
}

// Issuer returns the issuer, or nil before the first certificate.
func (v *View) Issuer() *Issuer { return tableGet(v.tables.issuers, string(KindIssuer)) }
