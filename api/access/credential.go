package access

import "time"

// MaxCredentials limits the tokens and certificates that a cluster stores.
const MaxCredentials = 5000

// The types of credentials.
const (
	TypeToken       = "token"
	TypeCertificate = "certificate"
)

// Credential describes a token or a certificate, without its secret.
type Credential struct {
	ID   string
	Type string
	Identity
	CreatedAt time.Time
	CreatedBy string
}

// Expired reports whether the credential is no longer valid at a time.
func (i Identity) Expired(now time.Time) bool {
	return !i.ExpiresAt.IsZero() && !now.Before(i.ExpiresAt)
}

// CreateRequest requests a token or, with CSR, a certificate.
type CreateRequest struct {
	Name string
	Rights
	// TTL is in nanoseconds. Without it, a token never expires, and a certificate
	// lasts as long as those of nodes.
	TTL time.Duration `json:",omitempty"`
	CSR []byte        `json:",omitempty"` // PEM
}

// CreateResponse has either a token or a certificate. Neither can be read again.
type CreateResponse struct {
	Credential
	Token       string `json:",omitempty"`
	Certificate []byte `json:",omitempty"` // PEM, with cross certificates
	RootCert    []byte // PEM
}
