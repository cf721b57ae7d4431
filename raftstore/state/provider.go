package state

import (
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
)

// The kinds of Provider and UsedIDToken.
const (
	KindProvider    Kind = "provider"
	KindUsedIDToken Kind = "usedidtoken"
)

// Provider is an OpenID Connect issuer with the rules for its users.
type Provider struct {
	swarm.Meta
	Spec  access.ProviderSpec // secret
	Rules []access.Rule       `json:",omitempty"`
	// LastRule is the highest ID that a rule has had.
	LastRule int `json:",omitempty"`
}

// UsedIDToken keeps an ID token, or an unlisted client certificate, from being exchanged for a credential twice.
type UsedIDToken struct {
	Digest string // of its claims; for a certificate, also the ID of its credential
	swarm.Meta
	ExpiresAt time.Time
}

// Kind implements Object.
func (*Provider) Kind() Kind { return KindProvider }

// Key implements Object.
func (p *Provider) Key() string { return p.Spec.Name }

func (p *Provider) meta() *swarm.Meta { return &p.Meta }

// Kind implements Object.
func (*UsedIDToken) Kind() Kind { return KindUsedIDToken }

// Key implements Object.
func (t *UsedIDToken) Key() string { return t.Digest }

func (t *UsedIDToken) meta() *swarm.Meta { return &t.Meta }

func providerKind() kindSpec[*Provider] {
	return kindSpec[*Provider]{lowDisk: refuseCreate}
}

func usedIDTokenKind() kindSpec[*UsedIDToken] {
	return kindSpec[*UsedIDToken]{lowDisk: allowCreate}
}

// Provider returns the provider with this name, or nil.
func (v *View) Provider(name string) *Provider { return tableGet(v.tables.providers, name) }

// Providers yields all providers by name.
func (v *View) Providers() iter.Seq[*Provider] { return tablePrefix(v.tables.providers, "") }

// AreLoginsSuspended is IsSuspended for the rules of a provider.
func (v *View) AreLoginsSuspended(p *Provider) bool {
	return v.Cluster().SuspendsAccess() && !p.CreatedAt.After(v.Cluster().RestoredAt)
}

// UsedIDToken returns the record with this digest, or nil.
func (v *View) UsedIDToken(digest string) *UsedIDToken {
	return tableGet(v.tables.usedIDTokens, digest)
}

// UsedIDTokens yields all records.
func (v *View) UsedIDTokens() iter.Seq[*UsedIDToken] { return tablePrefix(v.tables.usedIDTokens, "") }
