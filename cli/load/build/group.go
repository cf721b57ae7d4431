package build

import (
	"cmp"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"shoal/core/imagebuild"
	"shoal/internal/docker/pin"
)

// distinct leaves out what another service has built already, and refuses two
// different images under one name.
func distinct(images []Image) ([]Image, error) {
	first := map[string]Image{}
	var out []Image
	for _, i := range images {
		known, ok := first[i.Name]
		if !ok {
			first[i.Name] = i
			out = append(out, i)
			continue
		}
		same := i
		same.Service = known.Service
		if !reflect.DeepEqual(same, known) {
			return nil, fmt.Errorf("services %s and %s build different images named %s: give each its own image, or the same build section", known.Service, i.Service, i.Name)
		}
	}
	return out, nil
}

// groupByContent puts together the images that differ only in their names.
func groupByContent(images []Image) (groups [][]Image) {
	for _, i := range images {
		n := slices.IndexFunc(groups, func(group []Image) bool {
			return reflect.DeepEqual(group[0].content(), i.content()) && !slices.ContainsFunc(group, i.keepsOtherBase)
		})
		if n < 0 {
			groups = append(groups, []Image{i})
			continue
		}
		groups[n] = append(groups[n], i)
	}
	return groups
}

// keepsOtherBase reports whether two images stay on different versions of a base image.
func (i Image) keepsOtherBase(other Image) bool {
	pullsAll := i.Pull && i.PullOnly == ""
	return !pullsAll && slices.ContainsFunc(i.CurrentBases, func(base string) bool {
		tagged, _, _ := strings.Cut(base, "@")
		return slices.ContainsFunc(other.CurrentBases, isVersionOf(tagged)) && !slices.Contains(other.CurrentBases, base)
	})
}

// isVersionOf returns the test for a base image with a name.
func isVersionOf(name string) func(base string) bool {
	prefix := pin.WithTag(name) + "@"
	return func(base string) bool { return strings.HasPrefix(base, prefix) }
}

// basesFirst sorts the images so that each follows those that its Dockerfile names, and notes them.
func basesFirst(images []Image) (sorted []Image) {
	isVisited := make([]bool, len(images))
	var visit func(n int)
	visit = func(n int) {
		if isVisited[n] {
			return
		}
		isVisited[n] = true
		image := images[n]
		for _, tagged := range imagebuild.BaseTags(image.dockerfile(), image.Args) {
			base := slices.IndexFunc(images, func(other Image) bool { return other.Name != image.Name && other.hasTag(tagged) })
			if base >= 0 {
				visit(base)
				image.builtBases = append(image.builtBases, tagged)
			}
		}
		sorted = append(sorted, image)
	}
	for n := range images {
		visit(n)
	}
	return sorted
}

// dockerfile is empty for a remote context, or for files that the build will report as unreadable.
func (i Image) dockerfile() []byte {
	files, err := i.open()
	if err != nil || files == nil {
		return nil
	}
	dockerfile, _, _ := files.Dockerfile()
	return dockerfile
}

func (i Image) hasTag(tagged string) bool {
	return slices.ContainsFunc(i.Options().Tags, func(name string) bool { return pin.WithTag(name) == tagged })
}

// releaseBuiltBases lets an image follow a base that the same deploy builds.
func releaseBuiltBases(images []Image) {
	for _, base := range images {
		for _, name := range base.Options().Tags {
			for n := range images {
				images[n].CurrentBases = slices.DeleteFunc(slices.Clone(images[n].CurrentBases), isVersionOf(name))
			}
		}
	}
}

func (i Image) content() Image {
	i.Service = ""
	i.Name = ""
	i.Tags = nil
	i.CurrentBases = nil
	i.Dockerfile = filepath.Clean(cmp.Or(i.Dockerfile, "Dockerfile"))
	return i
}
