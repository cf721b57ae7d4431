package executor

import (
	"cmp"
	"context"
	"path"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/versions"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
	"shoal/worker/executor/taskvolume"
	"shoal/worker/imagevolume"
)

// ImageVolumes keeps an image's VOLUME from taking data out of a named mount: volume.Agent is one.
type ImageVolumes interface {
	// MayKeep reports whether a task can safely have the overlap's directory of the mount m at the path of the VOLUME.
	MayKeep(ctx context.Context, t assignment.Task, o imagevolume.Overlap, m mount.Mount) (bool, error)
	// Fill gives the kept directories of a container the data of its predecessor's anonymous volumes, or what the
	// image has there. It also updates the files that tracked anonymous volumes have from an earlier image.
	// Call it while competing writers are kept out.
	Fill(ctx context.Context, t assignment.Task, containerID string) error
}

// keptSuffix extends the name of a container for the subpaths of its kept directories.
const keptSuffix = "+image"

func hasNamedMount(t assignment.Task) bool {
	return hasMount(t, func(m mount.Mount) bool {
		return m.Source != "" && (m.Type == mount.TypeVolume || m.Type == mount.TypeCluster)
	})
}

func (o order) hasEngineSubpaths() bool { return !versions.LessThan(o.host.apiVersion, subpathVersion) }

// keepImageVolumes mounts a directory of the named volume at each VOLUME below its mount, where that is safe,
// and records the result in a label. mounts are those of s, before subpaths became bind mounts.
func (e *Executor) keepImageVolumes(ctx context.Context, o order, s engine.Spec, mounts []mount.Mount) error {
	delete(s.Config.Labels, imagevolume.Label)
	if e.cfg.ImageVolumes == nil || !hasNamedMount(o.owner) && len(o.owner.Volumes) == 0 {
		return nil
	}
	image, err := e.cfg.Engine.Image(ctx, s.Config.Image)
	if err != nil {
		return err
	}
	layout := imagevolume.Layout{Anonymous: o.anonymousTargets()}
	if len(image.Volumes)+len(layout.Anonymous) == 0 {
		return nil
	}
	named := slices.DeleteFunc(slices.Clone(mounts), func(m mount.Mount) bool { return slices.Contains(layout.Anonymous, path.Clean(m.Target)) })
	layout.Overlaps = imagevolume.Find(image.Volumes, named, s.HostConfig)
	var kept []mount.Mount
	for i, overlap := range layout.Overlaps {
		if overlap.IsBelow() && !e.canMountSubpath(o, overlap.EngineName) {
			continue
		}
		m := mounts[slices.IndexFunc(mounts, func(m mount.Mount) bool { return m.Source == overlap.EngineName })]
		isKept, err := e.cfg.ImageVolumes.MayKeep(ctx, o.owner, overlap, m)
		if err != nil {
			return taskstate.ReasonVolume.Wrap(err)
		}
		layout.Overlaps[i].Kept = isKept
		if isKept && overlap.IsBelow() {
			kept = append(kept, keptMount(overlap, m))
		}
	}
	layout.Pinned = len(kept) > 0 && !o.hasEngineSubpaths()
	s.Config.Labels[imagevolume.Label] = layout.String()
	if layout.Pinned {
		if kept, err = e.pinKept(ctx, o, kept); err != nil {
			return err
		}
	}
	s.HostConfig.Mounts = slices.Concat(s.HostConfig.Mounts, kept)
	return nil
}

// anonymousTargets returns where the container gets tracked anonymous volumes.
func (o order) anonymousTargets() (targets []string) {
	for _, v := range o.task.Volumes {
		if v.Target != "" && o.role == roleMain {
			targets = append(targets, v.Target)
		}
	}
	return targets
}

// canMountSubpath is false for an old engine and a volume that only the engine mounts.
func (e *Executor) canMountSubpath(o order, engineName string) bool {
	isNFS := slices.ContainsFunc(o.owner.Volumes, func(v assignment.Volume) bool {
		return v.Location.EngineName == engineName && v.Location.Driver == volumespec.NFS
	})
	return o.hasEngineSubpaths() || e.cfg.TaskVolumes != nil && !isNFS
}

func keptMount(o imagevolume.Overlap, parent mount.Mount) mount.Mount {
	options := *cmp.Or(parent.VolumeOptions, &mount.VolumeOptions{})
	options.Subpath = o.Dir()
	options.NoCopy = true // the directory may not exist until Fill
	return mount.Mount{Type: mount.TypeVolume, Source: o.EngineName, Target: o.Path, ReadOnly: o.ReadOnly, VolumeOptions: &options}
}

// pinKept turns subpaths into bind mounts, for an engine that has none.
func (e *Executor) pinKept(ctx context.Context, o order, kept []mount.Mount) ([]mount.Mount, error) {
	if !o.needsVolumes() {
		if err := e.cfg.TaskVolumes.Create(ctx, o.taskID, taskvolume.Spec{}); err != nil {
			return nil, err
		}
	}
	host := container.HostConfig{Mounts: kept}
	err := e.cfg.TaskVolumes.Mount(ctx, taskvolume.Container{TaskID: o.taskID, Name: o.name + keptSuffix}, &host)
	// The container mounts these volumes already, so it needs no anchors.
	return slices.DeleteFunc(host.Mounts, func(m mount.Mount) bool { return m.Type != mount.TypeBind }), err
}

// fillImageVolumes takes no slot and has no deadline, because it may copy a whole volume.
func (e *Executor) fillImageVolumes(ctx context.Context, o order) error {
	layout, _ := imagevolume.LayoutOf(o.labels)
	hasKept := slices.ContainsFunc(layout.Overlaps, func(o imagevolume.Overlap) bool { return o.Kept })
	if !hasKept && len(layout.Anonymous) == 0 || e.cfg.ImageVolumes == nil {
		return nil
	}
	release, err := e.admit(ctx, o.owner, o.id)
	if err != nil {
		return err
	}
	defer release()
	if err := e.cfg.ImageVolumes.Fill(ctx, o.owner, o.id); err != nil {
		return err
	}
	if !layout.Pinned {
		return nil
	}
	return e.cfg.TaskVolumes.Bind(ctx, o.taskID, o.name+keptSuffix)
}
