package executor

import (
	"context"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/datapath"
	"shoal/internal/apierr"
	"shoal/internal/host/hostinfo"
	"shoal/worker/engine"
)

// Volumes provides the tracked volumes of tasks: volume.Agent is one. ErrUnavailable
// makes a task wait, and any other error ends it.
type Volumes interface {
	// Prepare checks or creates a volume, and returns the mount to give to the engine.
	Prepare(ctx context.Context, v assignment.Volume, m mount.Mount) (mount.Mount, error)
	// Admit checks a task's volumes again, right before its container starts. It keeps
	// competing writers out until release is called.
	// A volume with only a HostPath is a directory that is not tracked.
	Admit(ctx context.Context, volumes []assignment.Volume, containerName string) (release func(), err error)
}

// Drivers extends Volumes with the tasks that are CSI drivers.
type Drivers interface {
	// ConfigureDriver adds the socket, mounts and privileges of a driver to its container.
	ConfigureDriver(t assignment.Task, s *engine.Spec) error
}

// Leases ties containers to the leases on volumes with automatic failover.
type Leases interface {
	// Admit is called before each start of a container. ErrUnavailable makes the task wait.
	Admit(ctx context.Context, t assignment.Task, containerID string) error
	// Stopped reports whether a container was stopped because a lease ended.
	Stopped(containerID string) bool
}

// volumeTime allows for formatting a large image.
const volumeTime = 5 * time.Minute

// trackedVolume returns the volume behind a mount, or nil.
func trackedVolume(t assignment.Task, m mount.Mount) *assignment.Volume {
	i := slices.IndexFunc(t.Volumes, func(v assignment.Volume) bool {
		if m.Type == mount.TypeBind {
			return v.HostPath == path.Clean(m.Source)
		}
		return v.Source == m.Source && (m.Type == mount.TypeVolume || m.Type == mount.TypeCluster)
	})
	if i < 0 {
		return enclosingVolume(t, m)
	}
	return &t.Volumes[i]
}

// enclosingVolume returns the volume of the nearest directory above the source of a bind mount, or nil. It lacks the
// data behind a link or a mount point, and that which earlier tasks have reported as untracked.
func enclosingVolume(t assignment.Task, m mount.Mount) *assignment.Volume {
	v := volumeAbove(t, m)
	source := path.Clean(m.Source)
	if v == nil || slices.Contains(t.UsedBinds, source) || !datapath.Within(v.HostPath, hostinfo.Boundary(source)) {
		return nil
	}
	return v
}

func volumeAbove(t assignment.Task, m mount.Mount) (nearest *assignment.Volume) {
	source := datapath.HostDirectory(m)
	for i, v := range t.Volumes {
		isAbove := v.HostPath != "" && strings.HasPrefix(source, v.HostPath+"/")
		if isAbove && (nearest == nil || len(v.HostPath) > len(nearest.HostPath)) {
			nearest = &t.Volumes[i]
		}
	}
	return nearest
}

// needsSubpath reports whether a mount is, or may become, that of a part of a volume.
func needsSubpath(t assignment.Task, m mount.Mount) bool {
	if v := volumeAbove(t, m); v != nil {
		return v.Location.Driver != volumespec.Host
	}
	return m.VolumeOptions != nil && m.VolumeOptions.Subpath != ""
}

// withAnonymous adds the tracked anonymous volumes of a task to the mounts of its main container.
func withAnonymous(t assignment.Task, mounts []mount.Mount) []mount.Mount {
	for _, v := range t.Volumes {
		if v.Target == "" {
			continue
		}
		i := slices.IndexFunc(mounts, func(m mount.Mount) bool { return path.Clean(m.Target) == v.Target })
		if i < 0 {
			i = len(mounts)
			mounts = append(mounts, mount.Mount{Type: mount.TypeVolume, Target: v.Target})
		}
		mounts[i].Source = v.Source
	}
	return mounts
}

// volumeMounts turns the mounts of tracked volumes into volume mounts. They keep their
// sources until provideVolumes.
func volumeMounts(t assignment.Task, mounts []mount.Mount) ([]mount.Mount, error) {
	mounts = slices.Clone(mounts)
	for i, m := range mounts {
		v := trackedVolume(t, m)
		if v == nil {
			continue
		}
		if v.Location.Driver == volumespec.Host {
			if m.Type != mount.TypeBind { // another service mounts the directory by the name of its volume
				mounts[i] = mount.Mount{Type: mount.TypeBind, Source: v.Location.Path, Target: m.Target, ReadOnly: m.ReadOnly}
			}
			continue
		}
		if m.Type == mount.TypeBind { // the data has moved into a volume
			options := &mount.VolumeOptions{NoCopy: true, Subpath: strings.TrimPrefix(path.Clean(m.Source)[len(v.HostPath):], "/")}
			m = mount.Mount{Source: v.Source, Target: m.Target, ReadOnly: m.ReadOnly, VolumeOptions: options}
		}
		if o := m.VolumeOptions; o != nil && o.Subpath != "" && !filepath.IsLocal(o.Subpath) {
			return nil, apierr.Invalid("mount %s: subpath %q must be a relative path inside volume %s", m.Target, o.Subpath, m.Source)
		}
		m.Type, m.ClusterOptions, m.ReadOnly = mount.TypeVolume, nil, m.ReadOnly || v.ReadOnly
		mounts[i] = m
	}
	return mounts, nil
}

// provideVolumes points the mounts of tracked volumes at their data.
func (e *Executor) provideVolumes(ctx context.Context, t assignment.Task, mounts []mount.Mount) error {
	ctx, cancel := context.WithTimeout(ctx, volumeTime)
	defer cancel()
	for i, m := range mounts {
		v := trackedVolume(t, m)
		if v == nil {
			continue
		}
		if m.Type != mount.TypeBind {
			m.Source = v.Location.EngineName
		}
		if e.cfg.Volumes != nil {
			volume := *v
			volume.CreateSubpath = v.HostPath != "" && createsSourceAt(t, m.Target)
			var err error
			if m, err = e.cfg.Volumes.Prepare(ctx, volume, m); err != nil {
				return err
			}
		}
		mounts[i] = m
	}
	return nil
}

// createsSourceAt applies createsSource to the mount as the spec has it, before volumeMounts.
func createsSourceAt(t assignment.Task, target string) bool {
	return slices.ContainsFunc(t.Spec.Task.ContainerSpec.Mounts, func(m mount.Mount) bool { return m.Target == target && createsSource(t, m) })
}

func (e *Executor) admit(ctx context.Context, t assignment.Task, containerID string) (release func(), err error) {
	volumes := slices.Concat(t.Volumes, untrackedDirectories(t))
	if e.cfg.Volumes == nil || len(volumes) == 0 {
		return func() {}, nil
	}
	if e.cfg.Leases != nil {
		if err := e.cfg.Leases.Admit(ctx, t, containerID); err != nil {
			return nil, err
		}
	}
	return e.cfg.Volumes.Admit(ctx, volumes, containerName(t, e.cfg.NodeID))
}

// untrackedDirectories returns the host directories that a task may write to, but that have no record yet.
func untrackedDirectories(t assignment.Task) (volumes []assignment.Volume) {
	for _, dir := range t.Directories() {
		isShareable, _ := strconv.ParseBool(t.Spec.Task.ContainerSpec.Labels[volumespec.LabelShareable]) // false if it is not set
		v := trackedVolume(t, mount.Mount{Type: mount.TypeBind, Source: dir})
		hasRecord := v != nil && (v.HostPath == dir || v.Location.Driver != volumespec.Host)
		if !isShareable && !t.Job && !hasRecord {
			volumes = append(volumes, assignment.Volume{Source: dir, HostPath: dir})
		}
	}
	return volumes
}

// fenced reports whether a container, which may be nil, has exited because a lease ended.
func (e *Executor) fenced(c *engine.Container) bool {
	return e.cfg.Leases != nil && c != nil && c.State == engine.Exited && e.cfg.Leases.Stopped(c.ID)
}

// configureDriver changes only the main container of a CSI driver.
func (e *Executor) configureDriver(o order, s *engine.Spec) error {
	drivers, isSupported := e.cfg.Volumes.(Drivers)
	isDriver := o.role == roleMain && hooksOf(o.owner).CSI != nil
	if !isSupported || !isDriver {
		return nil
	}
	return drivers.ConfigureDriver(o.owner, s)
}
