package pin

import "github.com/distribution/reference"

// WithTag returns the short form of an image's name, with the tag latest if it has none. An ID or an invalid name stays as it is.
func WithTag(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return image
	}
	return reference.FamiliarString(reference.TagNameOnly(named))
}
