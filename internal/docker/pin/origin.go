package pin

import (
	"strings"

	"github.com/distribution/reference"
)

// Origin reports whether an image on an engine was built, loaded or tagged there
// under a name without a registry. Whatever Docker Hub has under such a name is
// somebody else's image and must not replace it.
//
// The containerd image store lists a digest for every name, pulled or not. Then
// Origin returns a reference to verify: the image is local unless the registry
// has that reference.
func Origin(named reference.Named, id string, repoDigests []string) (local bool, verify string) {
	if _, pinned := named.(reference.Canonical); pinned || reference.Domain(named) != "docker.io" {
		return false, ""
	}
	for _, ref := range repoDigests {
		switch name, digest, _ := strings.Cut(ref, "@"); {
		case name != reference.FamiliarName(named):
		case digest == id:
			return false, ref
		default:
			return false, ""
		}
	}
	return true, ""
}

// SameImage reports whether a service runs what a file asks for: the same name
// and tag, at whatever digest if the file gives none.
func SameImage(running, asked string) bool {
	a, errA := reference.ParseNormalizedNamed(running)
	b, errB := reference.ParseNormalizedNamed(asked)
	if errA != nil || errB != nil {
		return running == asked
	}
	if _, exact := b.(reference.Digested); exact {
		return a.String() == b.String()
	}
	tagged, ok := reference.TagNameOnly(a).(reference.Tagged)
	wanted, _ := reference.TagNameOnly(b).(reference.Tagged)
	return ok && a.Name() == b.Name() && tagged.Tag() == wanted.Tag()
}

// SameRepository reports whether two images have the same name, whatever their tags and digests are.
func SameRepository(a, b string) bool {
	first, errFirst := reference.ParseNormalizedNamed(a)
	second, errSecond := reference.ParseNormalizedNamed(b)
	if errFirst != nil || errSecond != nil {
		return a == b
	}
	return first.Name() == second.Name()
}
