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

// Architecture translates a machine name of uname to the name that images use. As in Swarm, those of 32-bit ARM stay as they are.
func Architecture(machine string) string {
	switch machine {
	case "x86_64":
		return "amd64"
	case "aarch64":
		return "arm64"
	}
	return machine
}
