package query

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"

	"shoal/raftstore/state"
)

const (
	// RotationLevel is the feature level of Value.Replaced.
	RotationLevel = 6
	// maxReplaced bounds the earlier values that a secret recognizes.
	maxReplaced = 100
)

func valueDigest(data []byte) string {
	sum := sha256.Sum256(data)
	return base64.RawStdEncoding.EncodeToString(sum[:16])
}

// ReplacedValues returns Value.Replaced for the next version of a secret, the newest value first.
func ReplacedValues(v *state.View, name string) (digests []string) {
	if !v.HasLevel(RotationLevel) {
		return nil
	}
	for s := range v.SecretVersions(name) {
		for _, digest := range append([]string{valueDigest(s.Spec.Data)}, s.Replaced...) {
			if !slices.Contains(digests, digest) && len(digests) < maxReplaced {
				digests = append(digests, digest)
			}
		}
	}
	return digests
}

// Replaces reports whether a user has set x in place of data.
func (x *Value) Replaces(data []byte) bool {
	return len(x.Replaced) > 0 && slices.Contains(x.Replaced, valueDigest(data))
}

// RotatedSecret returns the ID of the last version that a user has set in place of the one with this ID, or else id.
func RotatedSecret(v *state.View, id string) string {
	old := SecretValue.Get(v, id)
	if old == nil {
		return id
	}
	for _, x := range SecretValue.Versions(v, old.Spec.Name) {
		if x.Number > old.Number && x.Replaces(old.Spec.Data) {
			return x.ID
		}
	}
	return id
}
