package dispatcher

import (
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// A restore does not roll back the data in volumes, which a later image may have converted. So a
// service keeps the images that have last written to its volumes, and gets only its other settings back.

// maxRevisionGap is more revisions than a service gets between a backup and its restore.
const maxRevisionGap = 1 << 20

// keepImages gives a service the images of a node's report, if they are later than its own.
func (a *adoption) keepImages(nodeID string, w assignment.Writer) error {
	v := a.draft.View()
	s := v.ServiceByName(w.ServiceName)
	if s == nil || s.OneOff != nil || len(binding.WrittenBy(v, &s.Spec)) == 0 {
		return nil
	}
	current := v.Revision(s.ID, s.Revision)
	if current == nil || !isLaterWriter(v, s, w) || !mayReportImages(v, s, nodeID, w.Images) {
		return nil
	}
	next := withoutPrevious(s)
	next.Spec = specWithImages(s.Spec, w.Images)
	// Above the node's number, so that the reports of other nodes can be compared with it.
	next.Revision = max(s.Revision, min(w.Revision, s.Revision+maxRevisionGap))
	revision := v.Revise(&next, runWithImages(current.Run, w.Images), 0)
	revision.CreatedAt = a.now // as the update will stamp it
	if err := a.put(revision, new(*revision)); err != nil {
		return err
	}
	if err := a.put(&next, new(next)); err != nil {
		return err
	}
	a.kept = append(a.kept, &next)
	return a.outdateTasks(&next)
}

func imagesOf(r *state.Revision) assignment.Images { return new(specOf(r, false)).Images() }

// hasImages is false for nil.
func hasImages(r *state.Revision, images assignment.Images) bool {
	if r == nil {
		return false
	}
	own := imagesOf(r)
	for name, image := range own.Others {
		if other, exists := images.Others[name]; exists && other != image {
			return false
		}
	}
	return own.Main == images.Main && own.ID == images.ID
}

// isLaterWriter reports whether w has other images than s, and comes from a revision that the restore has lost.
func isLaterWriter(v *state.View, s *state.Service, w assignment.Writer) bool {
	var restored *state.Revision
	for r := range v.Revisions(s.ID) {
		if r.CreatedAt.Before(v.Cluster().RestoredAt) {
			restored = r
		}
	}
	current := v.Revision(s.ID, s.Revision)
	isKnown := hasImages(current, w.Images) || hasImages(v.Revision(s.ID, w.Revision), w.Images)
	if restored == nil || isKnown || !w.StartedAt.After(restored.CreatedAt) {
		return false
	}
	if current.CreatedAt.Before(v.Cluster().RestoredAt) || hasImages(current, imagesOf(restored)) {
		return true
	}
	isChosenByUser := s.PreviousSpec != nil // otherwise another node has reported them
	return !isChosenByUser && w.Revision >= s.Revision
}

// mayReportImages keeps a node from getting the secrets of a service by naming an image for it. One that has neither
// a volume nor a task of the service in the backup can name only other versions from the same repositories.
func mayReportImages(v *state.View, s *state.Service, nodeID string, images assignment.Images) bool {
	if images.Main == "" || slices.Contains(slices.Collect(maps.Values(images.Others)), "") {
		return false
	}
	hasVolume := slices.ContainsFunc(binding.WrittenBy(v, &s.Spec), func(p *state.PersistentVolume) bool { return p.Location.NodeID == nodeID })
	hasTask := slices.ContainsFunc(slices.Collect(v.TasksOfService(s.ID)), func(t *state.Task) bool { return t.NodeID == nodeID && !isNewer(v, t) })
	if hasVolume || hasTask {
		return true
	}
	own := imagesOf(v.Revision(s.ID, s.Revision))
	for name, image := range images.Others {
		if before, exists := own.Others[name]; exists && repositoryOf(before) != repositoryOf(image) {
			return false
		}
	}
	return images.ID == own.ID && repositoryOf(images.Main) == repositoryOf(own.Main)
}

// repositoryOf returns an image without its tag and digest.
func repositoryOf(image string) string {
	name, _, _ := strings.Cut(image, "@")
	if colon := strings.LastIndexByte(name, ':'); colon > strings.LastIndexByte(name, '/') {
		return name[:colon]
	}
	return name
}

// withoutPrevious returns a copy of s that neither a failed update nor a partition or canary returns to an earlier revision.
func withoutPrevious(s *state.Service) state.Service {
	next := *s
	next.PreviousSpec = nil
	next.PreviousRevision = 0
	next.CompletedRevision = 0
	next.PartitionRevision = 0
	next.UpdateStatus = nil
	next.UpdateFailedTask = ""
	next.Rollout = nil
	next.Trial = nil
	return next
}

func specWithImages(spec swarm.ServiceSpec, images assignment.Images) swarm.ServiceSpec {
	container := *spec.TaskTemplate.ContainerSpec
	container.Image = images.Main
	spec.TaskTemplate.ContainerSpec = &container
	if old := spec.TaskTemplate.Placement; old != nil {
		placement := *old
		placement.Platforms = images.Platforms
		spec.TaskTemplate.Placement = &placement
	} else if len(images.Platforms) > 0 {
		spec.TaskTemplate.Placement = &swarm.Placement{Platforms: images.Platforms}
	}
	labels := map[string]string{}
	maps.Copy(labels, spec.Labels)
	for _, key := range assignment.ImageLabels() {
		delete(labels, key)
		if value := images.Labels[key]; value != "" {
			labels[key] = value
		}
	}
	spec.Labels = labels
	return spec
}

// runWithImages takes and may return nil.
func runWithImages(old *runspec.Spec, images assignment.Images) *runspec.Spec {
	var run runspec.Spec
	if old != nil {
		run = *old
	}
	run.ImageID = images.ID
	run.InitContainers = containersWithImages(run.InitContainers, images.Others)
	run.Sidecars = containersWithImages(run.Sidecars, images.Others)
	if state.SameJSON(&run, &runspec.Spec{}) {
		return nil
	}
	return &run
}

func containersWithImages(old []runspec.Container, images map[string]string) []runspec.Container {
	containers := slices.Clone(old)
	for i, c := range containers {
		if image, exists := images[c.Name]; exists {
			containers[i].Spec.Image = image
		}
	}
	return containers
}

// outdateTasks has all replacements start on the revision of s. Otherwise a task that ends before the
// update reaches it would be replaced as it was. One that has not started must not do so any more.
func (a *adoption) outdateTasks(s *state.Service) error {
	for _, t := range slices.Collect(a.draft.View().TasksOfService(s.ID)) {
		if t.Desired >= taskstate.Shutdown && !t.HoldsSlot {
			continue
		}
		next := *t
		next.Revision = s.Revision
		next.Outdated = true
		if t.Status.State < taskstate.Running {
			next.Status.State = taskstate.Orphaned
			next.Status.At = a.now
			next.Status.Message = "its image is older than its data"
		}
		if err := a.putTask(next); err != nil {
			return err
		}
	}
	return nil
}
