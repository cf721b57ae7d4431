package pin

import (
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"

	"shoal/internal/docker/enginerr"
)

// CopyRepository has a tag for each image that a node has copied from another. The reserved domain can never be a registry.
const CopyRepository = "shoal.invalid/built"

// CopyTag returns the tag of a copy of the image with an ID.
func CopyTag(id string) string { return CopyRepository + ":" + strings.TrimPrefix(id, "sha256:") }

// IsCopy reports whether an image with these tags was copied from another node.
func IsCopy(tags []string) bool {
	return slices.ContainsFunc(tags, func(tag string) bool { return strings.HasPrefix(tag, CopyRepository+":") })
}

// HubTag returns NAME:TAG for a reference without a registry or a digest, which may be that of an image
// that was loaded by hand. For any other, it returns "".
func HubTag(image string) string {
	isPinned := strings.Contains(image, "@") || digest.Digest(image).Validate() == nil
	if isPinned {
		return ""
	}
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil || reference.Domain(named) != "docker.io" {
		return ""
	}
	return reference.FamiliarString(reference.TagNameOnly(named))
}

// IsAbsent reports whether an engine's error says that a registry has no such image, as opposed to an outage.
// Docker Hub denies access to a repository that does not exist.
func IsAbsent(err error) bool {
	return err != nil && (errdefs.IsNotFound(err) || IsDenied(err) || enginerr.NoImage.Matches(err.Error()))
}
