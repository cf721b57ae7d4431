package volume

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/host/durable"
	"shoal/worker/engine"
	"shoal/worker/imagevolume"
)

const (
	// keepersFile has the task that last kept a VOLUME in a location, by service and directory.
	keepersFile = "keepers.json"
	// hiddenFile marks an anonymous volume whose place a named one has taken, so that its data is offered only once.
	hiddenFile = "hidden"

	taskNameLabel = "com.docker.swarm.task.name"
)

type keeper struct {
	TaskID string
	Slot   int
}

// isKeepable reports whether the agent can write to a volume, and whether the tasks of a replica take turns on it.
func isKeepable(v assignment.Volume, o imagevolume.Overlap) bool {
	return (v.Exclusive || v.Sole) && !o.ReadOnly && !v.Location.Traits().Opaque
}

// MayKeep implements executor.ImageVolumes.
func (a *Agent) MayKeep(ctx context.Context, t assignment.Task, o imagevolume.Overlap, m mount.Mount) (mayKeep bool, _ error) {
	v, isTracked := volumeNamed(t.Volumes, o.EngineName)
	if !isTracked || v.Location.Traits().Opaque {
		return false, nil
	}
	isTemporary := t.Spec.ServiceLabels[stackspec.OneOffLabel] != ""
	err := a.change(ctx, v.Location, using, func(p place) error {
		s, err := a.sourceOf(ctx, p)
		switch {
		case errdefs.IsNotFound(err):
			existing, err := a.findVolume(ctx, p.EngineName) // such as a plugin's
			isNew := existing == nil && v.Create             // the engine creates it with the container
			if err != nil || !isNew || namesDevice(m) {
				return err
			}
		case errdefs.IsFailedPrecondition(err):
			return nil
		case err != nil:
			return err
		case !isDirectoryPath(s.data, o.Dir()):
			return nil
		case !isKeepable(v, o):
			mayKeep = isTemporary && hasFile(ctx, filepath.Join(s.data, o.Dir()), func(string, fs.FileInfo) bool { return true })
			return nil
		}
		mayKeep, err = a.mayWrite(p, t, v, o)
		return err
	})
	return mayKeep, rejection(v, err)
}

// mayWrite reports whether other tasks allow t to use the directory.
func (a *Agent) mayWrite(p place, t assignment.Task, v assignment.Volume, o imagevolume.Overlap) (bool, error) {
	switch {
	case !isKeepable(v, o) || !o.IsBelow():
		return isKeepable(v, o), nil
	case t.Job, v.Sole:
		return true, nil
	}
	return a.becomeKeeper(p, t, o.Dir())
}

// namesDevice reports whether a mount creates a volume that only the engine can mount.
func namesDevice(m mount.Mount) bool {
	if m.VolumeOptions == nil || m.VolumeOptions.DriverConfig == nil {
		return false
	}
	options := m.VolumeOptions.DriverConfig.Options
	return options["device"] != "" && boundDirectory(options) == ""
}

// becomeKeeper gives a directory to one of the replicas that share a copy. The image expects to have it to itself.
func (a *Agent) becomeKeeper(p place, t assignment.Task, dir string) (bool, error) {
	keepers := map[string]keeper{}
	if err := readJSON(p.file(keepersFile), &keepers); err != nil {
		return false, err
	}
	key := t.ServiceName + "/" + dir
	last, exists := keepers[key]
	if exists && last.Slot != t.Slot && (a.cfg.Wanted == nil || a.cfg.Wanted(last.TaskID)) {
		return false, nil
	}
	keepers[key] = keeper{TaskID: t.ID, Slot: t.Slot}
	err := p.makeDir()
	if err == nil {
		err = writeJSON(p.file(keepersFile), keepers)
	}
	if err != nil { // a full disk must not stop the task
		a.cfg.Log.Warn("cannot record which replica keeps an image's volume", "volume", p.EngineName, "error", err)
	}
	return true, nil
}

// Fill implements executor.ImageVolumes.
func (a *Agent) Fill(ctx context.Context, t assignment.Task, containerID string) error {
	c, err := a.cfg.Engine.Storage(ctx, containerID)
	if err != nil {
		return err
	}
	if err := a.updateImageFiles(ctx, t, c); err != nil {
		return err
	}
	layout, _ := imagevolume.LayoutOf(c.Labels)
	if len(layout.Overlaps) == 0 {
		return nil
	}
	previous, err := a.previousContainer(ctx, t, c)
	if err != nil {
		return err
	}
	for _, o := range layout.Overlaps {
		v, isTracked := volumeNamed(t.Volumes, o.EngineName)
		if !isTracked || !o.Kept || o.ReadOnly {
			continue
		}
		if err := a.fillAfter(ctx, v, keptDir{Overlap: o, container: c}, previous); err != nil {
			return err
		}
	}
	return nil
}

// fillAfter offers a kept directory the data that its slot has had in an anonymous volume. previous may be nil.
func (a *Agent) fillAfter(ctx context.Context, v assignment.Volume, k keptDir, previous *engine.Storage) error {
	hidden := a.hiddenAnonymous(ctx, k.container, k.Overlap)
	switch {
	case hasAnonymousData(ctx, previous, k.Path) && previous.Volumes[k.Path].Name != k.EngineName:
		if previous.State == engine.Running {
			return apierr.Unavailable("waiting for container %s to stop", previous.Name)
		}
		k.inherited = previous.Volumes[k.Path].Mountpoint
		k.previousID = previous.ID
	case hidden != nil:
		k.inherited = hidden.data
	}
	err := a.change(ctx, v.Location, using, func(p place) error { return a.fillKept(ctx, p, k) })
	if err == nil && hidden != nil {
		err = durable.Write(hidden.file(hiddenFile), nil)
	}
	if err != nil {
		return fillError(v, k.Overlap, err)
	}
	return nil
}

// hasAnonymousData reports whether a container, which may be nil, has had data at a path without naming a volume for it.
func hasAnonymousData(ctx context.Context, c *engine.Storage, path string) bool {
	if c == nil {
		return false
	}
	layout, _ := imagevolume.LayoutOf(c.Labels)
	return slices.Contains(layout.Anonymous, path) || isOwnAnonymous(c, path) && hasChanged(ctx, c, path)
}

// hiddenAnonymous returns the tracked anonymous volume that the slot of c has last had in place of a named one, or nil.
// Its container may be gone. The data of the result is the volume's directory.
func (a *Agent) hiddenAnonymous(ctx context.Context, c *engine.Storage, o imagevolume.Overlap) *place {
	_, parent, err := a.roots(ctx)
	if err != nil {
		return nil
	}
	slot := strings.TrimSuffix(slotOf(c.Labels[taskNameLabel]), ".")
	dirs, _ := filepath.Glob(filepath.Join(parent, volumerpc.AnonymousPrefix+"*")) // fails only for a malformed pattern
	for _, dir := range dirs {
		p := place{dir: dir}
		label := p.label()
		isOfSlot := label != nil && !label.Trashed && label.Target == o.Path && slices.Contains(label.Slots, slot)
		isUnnamed := isOfSlot && strings.HasPrefix(label.Name, strings.TrimSuffix(slot, filepath.Ext(slot))+"-")
		if !isUnnamed || label.EngineName == o.EngineName || exists(p.file(hiddenFile)) {
			continue
		}
		if v, _ := a.findPlain(ctx, label.EngineName); v.matches(label.Identity) { // nil after an error
			p.data = v.Mountpoint
			return &p
		}
	}
	return nil
}

func volumeNamed(volumes []assignment.Volume, engineName string) (assignment.Volume, bool) {
	i := slices.IndexFunc(volumes, func(v assignment.Volume) bool { return v.Location.EngineName == engineName })
	if i < 0 {
		return assignment.Volume{}, false
	}
	return volumes[i], true
}

// fillError makes the task wait if the cause can pass, such as a full disk. Failing it would
// soon remove the container that has the data.
func fillError(v assignment.Volume, o imagevolume.Overlap, err error) error {
	if errdefs.IsFailedPrecondition(err) || errdefs.IsCanceled(err) {
		return rejection(v, err)
	}
	return apierr.Unavailable("volume %s: fill the directory for %s: %v", v.Source, o.Path, err)
}

// previousContainer returns the main container that last ran in the slot of c, or nil. The runs of a job inherit nothing.
func (a *Agent) previousContainer(ctx context.Context, t assignment.Task, c *engine.Storage) (*engine.Storage, error) {
	if t.Job {
		return nil, nil
	}
	list, err := a.cfg.Engine.List(ctx, serviceNameLabel, t.ServiceName) // newest first
	if err != nil {
		return nil, err
	}
	for _, other := range list {
		taskID := other.Labels[a.cfg.TaskLabel]
		isOtherMain := taskID != "" && taskID != t.ID && other.Labels[runspec.ContainerLabel] == ""
		isSameSlot := slotOf(other.Labels[taskNameLabel]) == slotOf(c.Labels[taskNameLabel])
		if isOtherMain && isSameSlot && other.State != engine.Created {
			previous, err := a.cfg.Engine.Storage(ctx, other.ID)
			return previous, ignoreNotFound(err)
		}
	}
	return nil, nil
}

// keptDir is a directory of a named volume that a container is about to use as its VOLUME.
type keptDir struct {
	imagevolume.Overlap
	container *engine.Storage
	// inherited is the directory of the previous container's anonymous volume, if that has data.
	inherited  string
	previousID string
}

func (a *Agent) fillKept(ctx context.Context, p place, k keptDir) error {
	s, err := a.sourceOf(ctx, p)
	if err == nil && !isDirectoryPath(s.data, k.Dir()) {
		err = apierr.Precondition("%s is not a directory, or is reached through a symbolic link", k.Dir())
	}
	if isOrdinary := !k.IsBelow() && k.inherited == ""; err != nil && isOrdinary {
		return nil // the engine needs no help with this mount
	} else if err != nil {
		return err
	}
	in := newIncoming(p, s.data, k.Dir())
	needsImage := k.IsBelow() && isUnused(filepath.Join(s.data, k.Dir()))
	isInterrupted := isDir(in.staging)
	if !isInterrupted && !needsImage && k.inherited == "" {
		return nil
	}
	if in.isExposed {
		users, err := a.running(ctx, p.EngineName)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(users, func(u engine.VolumeUser) bool { return u.Writable[p.EngineName] }) {
			return in.makeDir()
		}
	}
	if isInterrupted {
		return in.install()
	}
	return a.moveIntoKept(ctx, in, k, needsImage)
}

// moveIntoKept prefers the inherited data, unless that would replace other data. The anonymous volume stays as it is.
func (a *Agent) moveIntoKept(ctx context.Context, in incoming, k keptDir, needsImage bool) error {
	_, release, err := a.locks.acquire(ctx, using, "container/"+k.previousID)
	if err != nil {
		return err
	}
	defer release()
	hasInherited := isDir(k.inherited) && !isEmpty(k.inherited) // its container may have been removed since
	return a.withFreshVolume(ctx, k.container, k.Path, func(fresh string) error {
		switch {
		case hasInherited && isSubset(filepath.Join(in.data, in.dir), fresh):
			a.cfg.Log.Info("copying an anonymous volume into a named one", "container", k.container.Name, "path", k.Path)
			if err := copyDurably(ctx, k.inherited, fresh); err != nil {
				return err
			}
			return in.replace(ctx, fresh)
		case needsImage:
			return in.replace(ctx, fresh)
		}
		return nil
	})
}

// withFreshVolume calls use with the directory of a new anonymous volume, as the engine fills it from the image.
func (a *Agent) withFreshVolume(ctx context.Context, like *engine.Storage, path string, use func(dir string) error) error {
	name := fmt.Sprintf("shoal-volume-probe-%.6x", sha256.Sum256([]byte(a.cfg.StateDir)))
	_, release, err := a.locks.acquire(ctx, using, "container/"+name)
	if err != nil {
		return err
	}
	defer release()
	return a.cfg.Engine.WithFreshVolumes(ctx, name, like, path, func(volumes map[string]engine.Volume) error {
		fresh, ok := volumes[path]
		if !ok {
			return apierr.Precondition("the engine creates no local volume at %s; mount a volume there", path)
		}
		return use(fresh.Mountpoint)
	})
}
