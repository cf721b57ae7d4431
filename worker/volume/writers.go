package volume

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/worker/engine"
)

// checkWriters makes a container wait for those that it replaces on the volume or host path source.
func (a *Agent) checkWriters(ctx context.Context, v assignment.Volume, source, containerName string) error {
	if !v.Exclusive && !v.Sole {
		return nil
	}
	users, err := a.running(ctx, source)
	for _, u := range users {
		if u.Name == containerName || a.isSidecarOf(u, containerName) {
			continue
		}
		sameSlot := u.Labels[a.cfg.TaskLabel] != "" && slotOf(u.Name) == slotOf(containerName)
		mayReplace := a.isStopping(u) && !slices.Contains(v.SharedWith, u.Labels[serviceNameLabel])
		if sameSlot && !v.Overlaps || u.Writable[source] && (v.Sole || mayReplace) {
			return awaitStop(u)
		}
	}
	return err
}

// checkReplicas refuses a container while another one of its service writes to files that their image expects to have
// to itself. Managers refuse that earlier, but only once a task has told them about the image.
func (a *Agent) checkReplicas(ctx context.Context, v assignment.Volume, source, containerName string) error {
	isTracked := v.Location.ID != ""
	if isTracked && !v.ChecksReplicas {
		return nil
	}
	users, err := a.running(ctx, source)
	i := slices.IndexFunc(users, func(u engine.VolumeUser) bool {
		isMain := u.Labels[a.cfg.TaskLabel] != "" && u.Labels[runspec.ContainerLabel] == "" && u.Labels[stackspec.OneOffLabel] == ""
		return isMain && u.Writable[source] && u.Name != containerName && serviceOf(u.Name) == serviceOf(containerName)
	})
	if i < 0 {
		return err
	}
	other := users[i]
	c, err := a.engine.Storage(ctx, containerName)
	switch {
	case err != nil:
		return ignoreNotFound(err) // an init container starts before the main one exists
	case !writesPrivately(c, source), !isTracked && databaseOf(c) == "":
		return nil
	case a.isStopping(other):
		return awaitStop(other)
	}
	return apierr.Precondition("container %s already writes to it, and %s; run one replica and update it stop-first, "+
		"use x-claim: {per: replica}, or, if the program allows several writers, set the container label %s=true", other.Name, whyPrivate(c), volumespec.LabelShareable)
}

func writesPrivately(c *engine.Storage, source string) bool {
	for target, mounted := range c.Writable {
		if mounted == source && isPrivate(c, target) {
			return true
		}
	}
	return false
}

func whyPrivate(c *engine.Storage) string {
	if database := databaseOf(c); database != "" {
		return fmt.Sprintf("two %s servers would corrupt the files", database)
	}
	return "the image declares a VOLUME there"
}

// serviceOf returns the first part of SERVICE.SLOT.TASK.
func serviceOf(containerName string) string {
	return slotOf(strings.TrimSuffix(slotOf(containerName), "."))
}

func (a *Agent) isStopping(u engine.VolumeUser) bool {
	taskID := u.Labels[a.cfg.TaskLabel]
	return taskID != "" && a.cfg.Wanted != nil && !a.cfg.Wanted(taskID)
}

func awaitStop(u engine.VolumeUser) error {
	return apierr.Unavailable("waiting for container %s to stop", u.Name)
}

// isSidecarOf reports whether u is a sidecar or an init container of the task with that main container.
func (a *Agent) isSidecarOf(u engine.VolumeUser, main string) bool {
	name := u.Labels[runspec.ContainerLabel]
	return name != "" && u.Labels[a.cfg.TaskLabel] != "" && u.Name == runspec.ContainerName(main, name)
}
