package rbac

import (
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/imagespec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// ownedImage is a built image with all its names and stacks.
type ownedImage struct {
	imagespec.StackImage
	stacks []string
}

// ownedImages returns the images that were built or uploaded for stacks, or that their kept revisions have.
func ownedImages(v *state.View) []ownedImage {
	byID := map[string]ownedImage{}
	add := func(id string, names, stacks []string) {
		image := byID[id]
		image.ID = id
		image.Names = query.Union(image.Names, names)
		image.stacks = query.Union(image.stacks, stacks)
		byID[id] = image
	}
	for image := range v.BuiltImages() {
		add(image.ID, image.Names, image.Stacks)
	}
	query.EachKeptSpec(v, func(s api.ServiceSpec) {
		if image, stack := ImageOf(s); image.ID != "" {
			add(image.ID, image.Names, []string{stack})
		}
	})
	return slices.SortedFunc(maps.Values(byID), func(a, b ownedImage) int { return strings.Compare(a.ID, b.ID) })
}

// ImageOf returns the built image of a service, if it has one, and the stack that thereby owns it.
func ImageOf(s api.ServiceSpec) (_ imagespec.StackImage, stack string) {
	image := builtImageOf(&s.ServiceSpec, s.Run)
	if image.id == "" {
		return imagespec.StackImage{}, ""
	}
	stack = s.Labels[stackspec.Label]
	return imagespec.StackImage{ID: image.id, Names: image.tags(stack)}, stack
}

// tags returns the names of an image on the nodes. A builder may also have it under the default name of its service.
func (i builtImage) tags(stack string) []string {
	repository, hasOwnTag := strings.CutSuffix(i.name, ":"+stackspec.UploadTag(i.id))
	if hasOwnTag && strings.HasPrefix(repository, strings.ToLower(stack)+"-") {
		return []string{i.name, repository + ":latest"}
	}
	return []string{pin.WithTag(i.name)}
}

// foreignImages returns those that the holder of rights may not use.
func foreignImages(images []ownedImage, rights access.Rights) (foreign []imagespec.StackImage) {
	isShared := func(repository string) bool { return rights.Shares(access.Image, repository) }
	hasGrants := len(rights.Grants) > 0 || len(rights.Also) > 0
	for _, image := range images {
		if slices.ContainsFunc(image.stacks, rights.Covers) {
			continue
		}
		if !hasGrants || !slices.ContainsFunc(image.Repositories(), isShared) {
			foreign = append(foreign, image.StackImage)
		}
	}
	return foreign
}

// HasAllImages reports whether the holder of rights may use the built images of every stack.
func HasAllImages(rights access.Rights) bool { return rights.Covers("") || rights.Has(access.Engine) }

// useImages checks the images that the containers of a service run.
func (a *admission) useImages(spec *swarm.ServiceSpec, run *runspec.Spec) {
	if HasAllImages(a.rights) {
		return
	}
	main := builtImageOf(spec, run)
	var refs []string
	if main.id == "" {
		refs = append(refs, main.name)
	} else if a.before.HasLevel(state.ImagesLevel) { // until then, no stack can prove that it has built the same image as another
		refs = append(refs, main.id)
	}
	for _, c := range slices.Concat(query.Deref(run).InitContainers, query.Deref(run).Sidecars) {
		if pin.WithTag(c.Spec.Image) != pin.WithTag(main.name) { // else it runs the image of the main container
			refs = append(refs, c.Spec.Image)
		}
	}
	a.refuseImages(foreignImages(a.images(), a.rights), refs)
}

func (a *admission) refuseImages(foreign []imagespec.StackImage, refs []string) {
	for _, ref := range refs {
		tagged := pin.WithTag(ref)
		for _, image := range foreign {
			if image.Matches(ref) || image.Matches(tagged) {
				a.refuse("%s", image.Refusal(ref))
			}
		}
	}
}

// ForeignImages returns the built images that the holder of rights may not use.
func ForeignImages(v *state.View, rights access.Rights) []imagespec.StackImage {
	if HasAllImages(rights) {
		return nil
	}
	return foreignImages(ownedImages(v), rights)
}

// CheckBases refuses a build that reads an image of another stack. hasUnknown means that refs may lack some of its images.
func CheckBases(v *state.View, rights access.Rights, refs []string, hasUnknown bool) error {
	foreign := ForeignImages(v, rights)
	if hasUnknown && len(foreign) > 0 {
		return apierr.Denied("cannot tell whether the Dockerfile uses an image of another stack: " +
			"in FROM, use only a name, or arguments in the forms ${NAME} and ${NAME:-DEFAULT}")
	}
	a := newAdmission(v, rights)
	a.subject = "build"
	a.refuseImages(foreign, refs)
	return a.err()
}
