// Package platform parses and matches the platforms of images and nodes as Docker Engine does.
package platform

import (
	"strings"

	"github.com/containerd/platforms"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Parse returns the normalized form of OS, ARCH or OS/ARCH[/VARIANT]. A missing OS is Linux, also on a client that runs
// another one. A missing architecture is that of this host.
func Parse(text string) (ocispec.Platform, error) {
	p, err := platforms.Parse(text)
	if err != nil {
		return p, err
	}
	isArchitecture := !strings.Contains(text, "/") && !strings.EqualFold(text, p.OS)
	if isArchitecture {
		p.OS = "linux"
	}
	return p, nil
}

// Equal reports whether two texts name the same platform.
func Equal(a, b string) bool {
	first, errFirst := Parse(a)
	second, errSecond := Parse(b)
	if errFirst != nil || errSecond != nil {
		return a == b
	}
	return platforms.NewMatcher(first).Match(second)
}

// Satisfies reports whether the engine uses an image of the platform have when the platform wanted is requested.
// Every image satisfies an empty request.
func Satisfies(have, wanted string) bool {
	if wanted == "" {
		return true
	}
	image, errImage := Parse(have)
	request, errRequest := Parse(wanted)
	if errImage != nil || errRequest != nil {
		return false
	}
	// Many images declare no variant, and the engine accepts those for every variant of their architecture.
	isForAnyVariant := image.Variant == "" && image.OS == request.OS && image.Architecture == request.Architecture
	return isForAnyVariant || platforms.Only(request).Match(image)
}

// Architecture returns the name that images use for an architecture, such as amd64 for the x86_64 that nodes report.
func Architecture(name string) string {
	if strings.HasPrefix(name, "armv") { // the kernel appends the variant and the byte order, as in armv7l
		return "arm"
	}
	return platforms.Normalize(ocispec.Platform{Architecture: name}).Architecture
}

// Machine returns the kernel's name for an architecture on which shoal runs. Any other name stays as it is.
func Machine(architecture string) string {
	for _, machine := range []string{"x86_64", "aarch64"} {
		if Architecture(machine) == architecture {
			return machine
		}
	}
	return architecture
}
