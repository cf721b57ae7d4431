package rbac

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
)

// builtImage is the name and ID of an image that is in no registry.
type builtImage struct{ name, id string }

func builtImageOf(spec *swarm.ServiceSpec, run *runspec.Spec) builtImage {
	return builtImage{query.Deref(spec.TaskTemplate.ContainerSpec).Image, query.Deref(run).ImageID}
}

// imageName checks the name of a built image. Nodes tag the image with it, which would
// replace the image of every service that uses the same name.
func (a *admission) imageName(spec *swarm.ServiceSpec, run *runspec.Spec) {
	image := builtImageOf(spec, run)
	if image.id == "" || strings.HasSuffix(image.name, ":"+stackspec.UploadTag(image.id)) {
		return
	}
	a.require(access.Engine, !a.deployedBefore(spec.Labels[stackspec.Label], image), "tagging a built image as "+image.name)
}

// deployedBefore reports whether a stack's history has an image, so that a deployer can
// update and roll back what an admin has built.
func (a *admission) deployedBefore(stack string, image builtImage) bool {
	for r := range a.before.StackRevisions(stack) {
		if slices.ContainsFunc(r.Spec.AllServices(), func(s stackspec.Service) bool { return builtImageOf(&s.ServiceSpec, s.Run) == image }) {
			return true
		}
	}
	for r := range a.before.AllRevisions() {
		if builtImageOf(&r.Spec, r.Run) == image && a.rights.Covers(r.Spec.Labels[stackspec.Label]) {
			return true
		}
	}
	return false
}
