package query

import (
	"maps"
	"slices"

	"shoal/api"
	"shoal/raftstore/state"
)

// EachKeptSpec calls fn for the services and hooks of all revisions of services, stacks and releases.
func EachKeptSpec(v *state.View, fn func(api.ServiceSpec)) {
	for r := range v.AllRevisions() {
		fn(api.ServiceSpec{ServiceSpec: r.Spec, Run: r.Run})
	}
	for stack := range v.Stacks() {
		for r := range v.StackRevisions(stack.Name) {
			for _, s := range r.Spec.AllServices() {
				fn(s)
			}
		}
	}
	for release := range v.Releases() {
		for _, r := range release.History {
			content := Deref(v.ReleaseContent(release.Name, r.Number)).Content
			for _, s := range content.Spec.Services {
				fn(s)
			}
			for _, hook := range content.Hooks {
				fn(hook.Service)
			}
		}
	}
}

// BuiltImages returns the built images that kept revisions use, sorted by ID.
func BuiltImages(v *state.View) (images []api.BuiltImage) {
	users := map[string][]string{}
	EachKeptSpec(v, func(s api.ServiceSpec) {
		if s.Run != nil && s.Run.ImageID != "" {
			users[s.Run.ImageID] = append(users[s.Run.ImageID], s.Name)
		}
	})
	for _, id := range slices.Sorted(maps.Keys(users)) {
		image := api.BuiltImage{ID: id}
		slices.Sort(users[id])
		for _, name := range slices.Compact(users[id]) {
			s := v.ServiceByName(name)
			if s != nil && Deref(v.RunOf(s)).ImageID == id {
				image.Current = append(image.Current, name)
			} else {
				image.Earlier = append(image.Earlier, name)
			}
		}
		images = append(images, image)
	}
	return images
}

// Union returns the sorted names that are in either list.
func Union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
