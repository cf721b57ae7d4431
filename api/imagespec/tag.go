package imagespec

import (
	"maps"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
)

// TagsPath lists the tags that services run, after asking their registries.
const TagsPath = "/shoal/v1/image-tags"

// Tag compares the image of a service, or one of its base images, with its registry.
type Tag struct {
	Service string
	Stack   string `json:",omitempty"`
	Image   string // NAME:TAG
	IsBase  bool   `json:",omitempty"`
	// Digest is what the service runs. It is empty if the tag was not resolved, and the registry is not asked then.
	Digest string `json:",omitempty"`
	// Newest is what the registry has under the tag, unless Error says why that is not known.
	Newest string `json:",omitempty"`
	Error  string `json:",omitempty"`

	// Mode is that of the services of the stack that share the image. The following fields are set only with one.
	Mode api.ImageUpdateMode `json:",omitempty"`
	// SeenAt is when the cluster first saw Newest.
	SeenAt time.Time `json:",omitzero"`
	// WaitsFor says why an automatic update has not started.
	WaitsFor string `json:",omitempty"`
}

// HasMoved reports whether the registry has another image under the tag than the service runs.
func (t Tag) HasMoved() bool { return t.Newest != "" && t.Newest != t.Digest }

// PinnedLabel is on a stack's service whose image was given with a digest outside a deploy. It has that digest.
// Image updates leave the service alone until the next deploy removes the label.
const PinnedLabel = "shoal.image.pinned"

// NotePin sets or removes [PinnedLabel] for the image that a user has named. It does not change shared labels.
func NotePin(spec *swarm.ServiceSpec, image string) {
	if spec.Labels[stackspec.Label] == "" {
		return
	}
	spec.Labels = maps.Clone(spec.Labels)
	delete(spec.Labels, PinnedLabel)
	if _, digest, hasDigest := strings.Cut(image, "@"); hasDigest {
		spec.Labels[PinnedLabel] = digest
	}
}
