package imagespec

import (
	"slices"

	"github.com/docker/docker/api/types/registry"
)

// Resolution is what a tag means for the nodes of a cluster. Managers before 2.0 set only the embedded fields.
type Resolution struct {
	// The digest is that of the tag. It is set despite a Failure if the registry has reported it. The platforms are
	// omitted if all running digests equal it, because only a download has them.
	registry.DistributionInspect
	// Equivalent are the running digests that differ from it only in platforms that no node has.
	Equivalent []string `json:",omitempty"`
	// Databases are the services of the stack that run a database with this tag.
	Databases []string `json:",omitempty"`
	// Outdated are the services of the stack that run an earlier image that was loaded under this name.
	Outdated []string `json:",omitempty"`
	// Unsupported names, for the services of the stack that have one, a node of their tasks whose platform the image lacks.
	Unsupported map[string]string `json:",omitempty"`
	Failure     *Failure          `json:",omitempty"`
}

// IsCurrent reports whether the nodes get the same image from a digest as from the tag.
func (r Resolution) IsCurrent(digest string) bool {
	isNewest := digest != "" && digest == r.Descriptor.Digest.String()
	return isNewest || slices.Contains(r.Equivalent, digest)
}

// Failure is why an image cannot be pinned.
type Failure struct {
	Kind    FailureKind `json:",omitempty"` // empty for any other cause
	Message string
}

func (f *Failure) Error() string { return f.Message }

// FailureKind is a cause that has its own remedy.
type FailureKind string

// The kinds of failures.
const (
	RateLimited  FailureKind = "rate-limited"
	Denied       FailureKind = "denied" // without credentials
	RefusedLogin FailureKind = "refused-login"
	NoImage      FailureKind = "no-image"    // the repository lacks the tag or the digest
	NoPlatform   FailureKind = "no-platform" // no node can run the image
)
