// Package safeguard decides which changes can convert the data of a volume, and so wait for a snapshot:
// the new image of a writer, and a changed job, for the volumes of the services that it depends on.
//
// It is pure. The orchestrator holds back the task, package operation takes the snapshot, and the
// dispatcher records which versions have started. Together they own PersistentVolume.History.
package safeguard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// Level is the feature level from which changes are preceded by snapshots.
const Level = 6

// Change is one revision of a service, as far as it concerns data.
type Change struct {
	state.DataChange

	view       *state.View
	service    *state.Service
	revision   *state.Revision
	version    string
	isRollback bool
}

// Of returns the change that a revision of s makes, or nil if its tasks never wait. Tasks
// that only replace those of an earlier version do not.
func Of(v *state.View, s *state.Service, revision uint64) *Change {
	r := v.Revision(s.ID, revision)
	if r == nil || s.OneOff != nil || v.CSIOf(s.ID, revision) != nil {
		return nil
	}
	c := &Change{view: v, service: s, revision: r, version: VersionOf(&r.Spec, r.Run)}
	if revision != s.Revision && c.version != VersionOf(&s.Spec, v.RunOf(s)) {
		return nil
	}
	c.DataChange = state.DataChange{At: r.CreatedAt, Stack: s.Spec.Labels[stackspec.Label], Service: s.Spec.Name, IsJob: v.IsDeployJob(s)}
	c.isRollback = r.RollbackTo != 0 || isOfStackRollback(v, c.Stack, r)
	// The hooks and the services of a release's operation are one change.
	if release := v.Release(c.Stack); release != nil && isDuring(release.Operation, r.CreatedAt) {
		c.At = release.Operation.StartedAt
		convertsData := release.Operation.Type == appspec.OpInstall || release.Operation.Type == appspec.OpUpgrade
		isRecoveryHook := release.Operation.Error != "" && c.IsJob
		c.isRollback = c.isRollback || !convertsData || isRecoveryHook
	}
	return c
}

// Proposed returns the change that s makes if it is stored now. Its revision must be in v.
func Proposed(v *state.View, s *state.Service, now time.Time) *Change {
	c := Of(v, s, s.Revision)
	if c != nil {
		c.At = now
	}
	return c
}

func isDuring(op appspec.Operation, at time.Time) bool {
	return !at.Before(op.StartedAt) && (!op.Done() || at.Before(op.FinishedAt))
}

func isOfStackRollback(v *state.View, name string, r *state.Revision) bool {
	stack := v.Stack(name)
	if stack == nil {
		return false
	}
	current := v.StackRevision(name, stack.Revision)
	return current != nil && current.CreatedAt.Equal(r.CreatedAt) && (current.RollbackTo != 0 || current.ReleaseRollback)
}

// VersionOf identifies the images of a task.
func VersionOf(spec *swarm.ServiceSpec, run *runspec.Spec) string {
	if spec.TaskTemplate.ContainerSpec == nil {
		return ""
	}
	images := []string{digestOrName(spec.TaskTemplate.ContainerSpec.Image)}
	if run != nil {
		images[0] = cmp.Or(run.ImageID, images[0])
		for _, c := range slices.Concat(run.InitContainers, run.Sidecars) {
			images = append(images, digestOrName(c.Spec.Image))
		}
	}
	return binding.DeriveID(images...)
}

func digestOrName(image string) string { return image[strings.LastIndexByte(image, '@')+1:] }

// Due returns the volumes that lack the snapshot before the change. t is the task that is to start. If
// it is nil or has no node yet, the volumes of all replicas count.
func (c *Change) Due(t *state.Task) []*state.PersistentVolume {
	return slices.DeleteFunc(c.converted(t), func(p *state.PersistentVolume) bool { return Obstacle(c.view, p) != "" })
}

// converted is Due, including the volumes of which no snapshot is possible.
func (c *Change) converted(t *state.Task) []*state.PersistentVolume {
	volumes := c.written(t)
	if c.IsJob {
		volumes = withVolumesOf(c.view, volumes, c.dependencies())
	}
	return slices.DeleteFunc(volumes, func(p *state.PersistentVolume) bool { return !c.converts(p) || isExempt(c.view, p) })
}

func (c *Change) written(t *state.Task) (volumes []*state.PersistentVolume) {
	if t == nil || t.Status.State < taskstate.Assigned {
		return binding.WrittenBy(c.view, &c.revision.Spec)
	}
	for _, tv := range t.Volumes {
		if p := c.view.PersistentVolume(tv.VolumeID); p != nil && binding.Writes(t, p) {
			volumes = append(volumes, p)
		}
	}
	return volumes
}

func withVolumesOf(v *state.View, volumes []*state.PersistentVolume, services []*state.Service) []*state.PersistentVolume {
	for _, s := range services {
		for _, p := range binding.WrittenBy(v, &s.Spec) {
			if !slices.Contains(volumes, p) {
				volumes = append(volumes, p)
			}
		}
	}
	return volumes
}

// dependencies includes indirect ones, such as the database behind a connection pool. Charts and
// manifests rarely declare any, so a release's job without one depends on its whole stack.
func (c *Change) dependencies() []*state.Service {
	if release := c.view.Release(c.Stack); len(c.service.DependsOn) == 0 && release != nil && release.OwnsStack {
		return slices.Collect(c.view.ServicesOfStack(c.Stack))
	}
	services := []*state.Service{c.service}
	for i := 0; i < len(services); i++ {
		for _, d := range services[i].DependsOn {
			if on := c.view.ServiceByName(d.Service); on != nil && !slices.Contains(services, on) {
				services = append(services, on)
			}
		}
	}
	return services[1:]
}

// converts reports whether the change brings something new to data that has no snapshot from this change yet.
func (c *Change) converts(p *state.PersistentVolume) bool {
	h := p.History
	if h == nil || !c.At.After(h.Since) || !c.At.After(h.ChangedAt) {
		return false
	}
	if c.IsJob {
		return !c.isRollback
	}
	if c.isRollback && slices.Contains(h.Versions[c.Service], c.version) {
		return false
	}
	if own := h.Versions[c.Service]; len(own) > 0 {
		return current(own) != c.version
	}
	for _, versions := range h.Versions { // it may have been renamed
		if current(versions) == c.version {
			return false
		}
	}
	return true
}

// Warnings names the volumes that the change can convert, and of which no snapshot is possible.
func (c *Change) Warnings() (warnings []string) {
	for _, p := range c.converted(nil) {
		if obstacle := Obstacle(c.view, p); obstacle != "" {
			warnings = append(warnings, fmt.Sprintf("volume %s gets no snapshot before service %s changes, because %s", p.Name, c.Service, obstacle))
		}
	}
	return warnings
}
