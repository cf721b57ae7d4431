package state

import (
	"cmp"
	"iter"

	"github.com/docker/docker/api/types/swarm"
)

// KindSecret is the kind of Secret.
const KindSecret Kind = "secret"

// Secret is a named value that tasks receive as a file. Spec.Data is secret,
// and never changes: another value is another version of the name.
type Secret struct {
	swarm.Secret
	// Number counts the versions of a name; 0 is the first one, too.
	Number uint64 `json:",omitempty"`
}

// Kind implements Object.
func (*Secret) Kind() Kind { return KindSecret }

// Key implements Object.
func (s *Secret) Key() string { return s.ID }

func (s *Secret) meta() *swarm.Meta { return &s.Meta }

func secretKind() kindSpec[*Secret] {
	return kindSpec[*Secret]{
		level:   1,
		lowDisk: refuseCreate,
		name:    func(s *Secret) string { return s.Spec.Name },
		indexes: []index[*Secret]{
			newIndex(func(s *Secret) (string, bool) { return s.Spec.Name, true }, newestSecret),
			newIndex(func(s *Secret) (string, bool) { return stackOf(&s.Spec.Annotations) }, nil),
		},
	}
}

// VersionNumber numbers the secret among those of its name, from 1.
func (s *Secret) VersionNumber() uint64 { return max(s.Number, 1) }

func newestSecret(a, b *Secret) int {
	return cmp.Or(cmp.Compare(b.VersionNumber(), a.VersionNumber()), cmp.Compare(a.ID, b.ID))
}

// Secret returns the secret with this id, or nil.
func (v *View) Secret(id string) *Secret { return tableGet(v.tables.secrets, id) }

// SecretByName returns the newest version of the secret with this name, or nil.
func (v *View) SecretByName(name string) *Secret { return first(v.SecretVersions(name)) }

// SecretVersions yields the versions of a secret, newest first.
func (v *View) SecretVersions(name string) iter.Seq[*Secret] {
	return indexEqual(v.tables.secrets.indexes[byName], name)
}

// SecretsByPrefix yields the secrets whose id begins with prefix, every version.
func (v *View) SecretsByPrefix(prefix string) iter.Seq[*Secret] {
	return tablePrefix(v.tables.secrets, prefix)
}

// SecretsOfStack yields the secrets that belong to a stack, every version.
func (v *View) SecretsOfStack(name string) iter.Seq[*Secret] {
	return indexEqual(v.tables.secrets.indexes[valueByStack], name)
}
