package imagespec

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"shoal/api/access"
	"shoal/api/stackspec"
)

// StackImage is an image that was built or uploaded for a stack.
type StackImage struct {
	ID    string
	Names []string `json:",omitempty"` // as NAME:TAG
}

// Matches reports whether an engine may find the image under a reference, which is an ID or has the short form.
func (i StackImage) Matches(ref string) bool {
	hex := strings.TrimPrefix(i.ID, "sha256:")
	if prefix := strings.TrimPrefix(ref, "sha256:"); prefix != "" && strings.HasPrefix(hex, prefix) {
		return true
	}
	if _, digest, isPinned := strings.Cut(ref, "@"); isPinned {
		return digest == i.ID // as the containerd image store allows
	}
	hasOwnTag := strings.HasSuffix(ref, ":"+stackspec.UploadTag(i.ID)) || strings.HasSuffix(ref, ":"+hex)
	return hasOwnTag || slices.Contains(i.Names, ref)
}

// Repositories returns the names without their tags.
func (i StackImage) Repositories() (repositories []string) {
	for _, name := range i.Names {
		if named, err := reference.ParseNormalizedNamed(name); err == nil {
			repositories = append(repositories, reference.FamiliarName(named))
		}
	}
	return repositories
}

// Refusal says what another stack needs to use the image under a reference.
func (i StackImage) Refusal(ref string) string {
	grant := append(i.Repositories(), "*")[0]
	return fmt.Sprintf("image %s was built for another stack and requires the grant %s:%s", ref, access.Image, grant)
}
