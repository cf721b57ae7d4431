package state

import (
	"iter"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
)

// KindCredential is the kind of Credential.
const KindCredential Kind = "credential"

// Credential holds the rights of a token or certificate. Deleting it revokes the token or certificate.
type Credential struct {
	ID string
	swarm.Meta
	Identity  access.Identity
	CreatedBy string
	// Hash is the SHA-256 of a token's secret, in hexadecimal. A certificate has none.
	Hash string `json:",omitempty"`
	// Origin is zero for a Git source. Package lineage derives it then.
	Origin access.Origin `json:",omitzero"`
}

// Kind implements Object.
func (*Credential) Kind() Kind { return KindCredential }

// Key implements Object.
func (c *Credential) Key() string { return c.ID }

func (c *Credential) meta() *swarm.Meta { return &c.Meta }

// Type returns access.TypeToken or access.TypeCertificate.
func (c *Credential) Type() string {
	if c.Hash == "" {
		return access.TypeCertificate
	}
	return access.TypeToken
}

const credentialByHash = 1

func credentialKind() kindSpec[*Credential] {
	return kindSpec[*Credential]{
		lowDisk: refuseCreate,
		name:    func(c *Credential) string { return c.Identity.Name },
		indexes: []index[*Credential]{
			newIndex(func(c *Credential) (string, bool) { return c.Identity.Name, true }, nil),
			newIndex(func(c *Credential) (string, bool) { return c.Hash, c.Hash != "" }, nil),
		},
	}
}

// Credential returns the credential with this ID, or nil.
func (v *View) Credential(id string) *Credential { return tableGet(v.tables.credentials, id) }

// CredentialByName returns the credential with this name, or nil.
func (v *View) CredentialByName(name string) *Credential {
	return first(indexEqual(v.tables.credentials.indexes[byName], name))
}

// CredentialByHash returns the credential of the token with this hash, or nil.
func (v *View) CredentialByHash(hash string) *Credential {
	return first(indexEqual(v.tables.credentials.indexes[credentialByHash], hash))
}

// Credentials yields all credentials by name.
func (v *View) Credentials() iter.Seq[*Credential] {
	return indexPrefix(v.tables.credentials.indexes[byName], "")
}

// IsSuspended reports whether a credential may have been revoked after the backup that the cluster was restored from.
func (v *View) IsSuspended(c *Credential) bool {
	if !v.Cluster().SuspendsAccess() || v.GitSourceOf(c) != nil {
		return false
	}
	wasUnlisted := v.UsedIDToken(c.ID) != nil // so it is older than its credential
	return wasUnlisted || !c.CreatedAt.After(v.Cluster().RestoredAt)
}
