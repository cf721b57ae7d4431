package image

import (
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"shoal/api/imagespec"
	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// Required returns the images of all containers of a revision, as the executor would ask for them.
func Required(r *state.Revision) []assignment.Prepull {
	run := query.Deref(r.Run)
	main := imageOf(r)
	main.Service = r.Spec.Name
	main.Auth = r.RegistryAuth
	main.Policy = policyOf(main, run.Pull)
	images := []assignment.Prepull{main}
	tagged, _, _ := strings.Cut(main.Image, "@")
	for _, c := range slices.Concat(run.InitContainers, run.Sidecars) {
		if c.Spec.Image == main.Image || imageKey(c.Spec.Image) == imageKey(tagged) {
			continue // it runs the image that was built or resolved for the main container
		}
		image := assignment.Prepull{Service: main.Service, Image: c.Spec.Image, Platform: c.Platform}
		image.Policy = policyOf(image, c.Pull)
		if imagespec.RegistryOf(image.Image) == imagespec.RegistryOf(main.Image) { // the engine would send the credentials to any registry
			image.Auth = main.Auth
		}
		if !slices.Contains(images, image) {
			images = append(images, image)
		}
	}
	return images
}

func policyOf(image assignment.Prepull, pull string) string {
	_, err := digest.Parse(image.Image)
	isBareID := err == nil && image.ImageID == ""
	if pull == runspec.PullNever || isBareID {
		return runspec.PullNever
	}
	return runspec.PullMissing
}

// followsData reports whether a failover or a move may bring a task with a built image to a node.
func followsData(v *state.View, nodeID, imageID string) bool {
	for s := range v.VolumeSnapshots("") {
		p := v.PersistentVolume(s.VolumeID)
		if s.Standby && s.Location.NodeID == nodeID && v.FailoverOf(p) != nil && usedWith(v, p, imageID) {
			return true
		}
	}
	for p := range v.PersistentVolumes("") {
		for _, spare := range binding.Spares(v, p) {
			if spare.Node != nil && spare.Node.ID == nodeID && hasImage(v, spare.Service, imageID) {
				return true
			}
		}
	}
	for op := range v.ActiveVolumeOperations() {
		for _, part := range op.Parts {
			p := v.PersistentVolume(part.VolumeID)
			if p != nil && p.Operation == op.ID && part.To.NodeID == nodeID && usedWith(v, p, imageID) {
				return true
			}
		}
	}
	return false
}

// usedWith reports whether a service of a volume has a revision with a built image.
func usedWith(v *state.View, p *state.PersistentVolume, imageID string) bool {
	return slices.ContainsFunc(binding.Services(v, p), func(s *state.Service) bool { return hasImage(v, s, imageID) })
}

func hasImage(v *state.View, s *state.Service, imageID string) bool {
	for r := range v.Revisions(s.ID) {
		if usesImage(v, r, imageID) {
			return true
		}
	}
	return false
}
