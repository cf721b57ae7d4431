package access

import (
	"slices"
	"strings"
	"time"
)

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
	Origin
	// Suspended means that it does not work until an admin confirms the credentials after a restore.
	Suspended bool `json:",omitempty"`
}

// Origin says whose a credential is. It outlasts the credentials that have created it.
type Origin struct {
	// Owner is a person or a team.
	Owner string `json:",omitempty"`
	// Parent is the credential, the provider or the user of a socket that has created it.
	Parent string `json:",omitempty"`
	// Ancestors are the names and the owners of its parent, of the parent of that one, and so on.
	Ancestors []string `json:",omitempty"`
	// Provider and Rules are those of the login that it is, or descends from.
	Provider string `json:",omitempty"`
	Rules    []int  `json:",omitempty"`
	// GitSource is the stack of the source whose token it is. No person holds it.
	GitSource string `json:",omitempty"`
}

// BelongsTo reports whether a person holds the credential, or has created it directly or through others.
func (c Credential) BelongsTo(person string) bool {
	names := append([]string{c.Owner, c.Name, c.Login.Subject}, c.Ancestors...)
	isPerson := func(name string) bool { return strings.EqualFold(name, person) }
	return person != "" && c.GitSource == "" && slices.ContainsFunc(names, isPerson)
}

// DependsOn reports whether the credential ends with a rule of a provider, or for rule 0 with the provider.
func (o Origin) DependsOn(provider string, rule int) bool {
	return provider != "" && o.Provider == provider && (rule == 0 || slices.Contains(o.Rules, rule))
}

// UpdateRequest gives a token or certificate another owner. The caller becomes its parent.
type UpdateRequest struct{ Owner string }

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
	// Owner defaults to that of the caller's credential, to the user of a socket other than root, or to Name.
	Owner string `json:",omitempty"`
}

// CreateResponse has either a token or a certificate. Neither can be read again.
type CreateResponse struct {
	Credential
	Token       string `json:",omitempty"`
	Certificate []byte `json:",omitempty"` // PEM, with cross certificates
	RootCert    []byte // PEM
}
