package state

import (
	"cmp"
	"iter"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

// KindSecret is the kind of Secret.
const KindSecret Kind = "secret"

// generatedByStack is the position of an index, after valueByStack.
const generatedByStack = valueByStack + 1

// Secret is a named value that tasks receive as a file. Spec.Data is secret,
// and never changes: another value is another version of the name.
type Secret struct {
	swarm.Secret
	// Number counts the versions of a name; 0 is the first one, too.
	Number uint64 `json:",omitempty"`
	// Replaced is set on a version from "shoal secret set". It has the digests of the values that the name had before.
	Replaced []string `json:",omitempty" level:"6"`
}

// Kind implements Object.
func (*Secret) Kind() Kind { return KindSecret }

// Key implements Object.
func (s *Secret) Key() string { return s.ID }

func (s *Secret) meta() *swarm.Meta { return &s.Meta }

func secretKind() kindSpec[*Secret] {
	return kindSpec[*Secret]{
		lowDisk: refuseCreate,
		name:    func(s *Secret) string { return s.Spec.Name },
		indexes: []index[*Secret]{
			newIndex(func(s *Secret) (string, bool) { return s.Spec.Name, true }, newestSecret),
			newIndex(func(s *Secret) (string, bool) {
				stack, isOwned := stackOf(&s.Spec.Annotations)
				return stack, isOwned && !s.IsGenerated()
			}, nil),
			newIndex(func(s *Secret) (string, bool) {
				stack, isOwned := stackOf(&s.Spec.Annotations)
				return stack, isOwned && s.IsGenerated()
			}, nil),
		},
	}
}

// IsGenerated reports whether the secret, which may be nil, has the lifetime of a generated one.
func (s *Secret) IsGenerated() bool { return s != nil && s.Spec.Labels[stackspec.GeneratedLabel] != "" }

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

// SecretsOfStack yields the secrets that belong to a stack, every version. Generated ones outlive it, and are left out.
func (v *View) SecretsOfStack(name string) iter.Seq[*Secret] {
	return indexEqual(v.tables.secrets.indexes[valueByStack], name)
}

// GeneratedSecrets yields the generated secrets of a stack, every version. The stack may have been removed.
func (v *View) GeneratedSecrets(stack string) iter.Seq[*Secret] {
	return indexEqual(v.tables.secrets.indexes[generatedByStack], stack)
}

// StacksWithGeneratedSecrets yields the names for which GeneratedSecrets is not empty.
func (v *View) StacksWithGeneratedSecrets() iter.Seq[string] {
	return indexDistinct(v.tables.secrets.indexes[generatedByStack])
}
