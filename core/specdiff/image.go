package specdiff

import (
	"slices"
	"strings"

	"github.com/distribution/reference"

	"shoal/api/stackspec"
)

// Image is an image reference without its digest, where it has a tag too.
func Image(image string) string {
	ref, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return image
	}
	tagged, ok := ref.(reference.NamedTagged)
	if !ok {
		return image
	}
	short, err := reference.WithTag(reference.TrimNamed(tagged), tagged.Tag())
	if err != nil {
		return image
	}
	return reference.FamiliarString(short)
}

// NewImages returns the images that entry i of a history, which starts with the newest, has changed. An
// image whose name stays is followed by the start of its digest or ID.
func NewImages(history []stackspec.Revision, i int) (images []string) {
	old := map[string]stackspec.Service{}
	if i+1 < len(history) {
		for _, s := range history[i+1].Spec.Services {
			old[s.Name] = s
		}
	}
	for _, s := range history[i].Spec.Services {
		oldName, oldDigest := imageOf(old[s.Name])
		switch name, digest := imageOf(s); {
		case name != oldName:
			images = append(images, name)
		case digest != oldDigest:
			images = append(images, strings.TrimSuffix(name+"@"+shortID(strings.TrimPrefix(digest, "sha256:")), "@"))
		}
	}
	slices.Sort(images)
	return slices.Compact(images)
}

func imageOf(s stackspec.Service) (name, digest string) {
	if c := s.TaskTemplate.ContainerSpec; c != nil {
		name = Image(c.Image)
		_, digest, _ = strings.Cut(c.Image, "@")
	}
	if s.Run != nil && s.Run.ImageID != "" {
		digest = s.Run.ImageID
	}
	return name, digest
}
