package volume

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"shoal/api/assignment"
	"shoal/api/stackspec"
	"shoal/api/volumerpc"
	"shoal/api/volumespec"
	"shoal/internal/durable"
	"shoal/internal/imagevolume"
	"shoal/internal/taskstate"
	"shoal/worker/engine"
)

const (
	// maxComparedFiles bounds the walk that tells data from an application's own files.
	maxComparedFiles = 10000
	// maxTrashedPerService keeps a crash loop or a frequent job from filling the disk. The oldest entries stay,
	// because they have the data from before the fault. So does the newest, which has the last writes.
	maxTrashedPerService = 20

	// serviceFile holds the name of the service that the location of an anonymous volume comes from.
	serviceFile = "service"
	// surplusFile marks such a location beyond the limit, which the next one replaces unless it is undeleted.
	surplusFile = "surplus"

	serviceNameLabel = "com.docker.swarm.service.name"
)

// anonymousVolume is the volume of an image's VOLUME that overlaps named mounts.
type anonymousVolume struct {
	engine.Volume
	imagevolume.Overlap
	// missed are all the mounts that it is above or beside.
	missed []imagevolume.Overlap
}

// anonymousVolumes returns those that may take the data of a container's named mounts.
func anonymousVolumes(c *engine.Storage) (found []anonymousVolume) {
	layout, hasLabel := imagevolume.LayoutOf(c.Labels)
	if !hasLabel {
		layout.Overlaps = imagevolume.Find(c.ImageVolumes, c.Host.Mounts, c.Host)
	}
	if layout.Temporary || c.Labels[stackspec.OneOffLabel] != "" {
		return nil
	}
	for _, o := range layout.Overlaps {
		v := c.Volumes[o.Path]
		if o.Kept || o.Path == o.Target || !anonymous(v.Name) {
			continue
		}
		if len(found) == 0 || found[len(found)-1].Path != o.Path {
			found = append(found, anonymousVolume{Volume: v, Overlap: o})
		}
		if o.IsOutside() {
			last := &found[len(found)-1]
			last.missed = append(last.missed, o)
		}
	}
	return found
}

// anonymousWithData returns the anonymous volumes that have data which was meant for a named mount.
func (a *Agent) anonymousWithData(ctx context.Context, c *engine.Storage) (found []anonymousVolume, _ error) {
	for _, v := range anonymousVolumes(c) {
		hasData, err := a.hasMisplacedData(ctx, c, v)
		if err != nil {
			return nil, err
		}
		if hasData {
			found = append(found, v)
		}
	}
	return found, nil
}

// hasMisplacedData decides on what the container has written. A VOLUME outside a mount is usually harmless: it
// holds the application itself, whose files are older than the container, or the mount is used too.
func (a *Agent) hasMisplacedData(ctx context.Context, c *engine.Storage, v anonymousVolume) (bool, error) {
	isWritten := func(info fs.FileInfo) bool { return info.Size() > 0 && info.ModTime().After(c.CreatedAt) }
	if v.IsBelow() {
		return hasFile(ctx, v.Mountpoint, isWritten), ctx.Err()
	}
	for _, o := range v.missed {
		named, err := a.findVolume(ctx, o.EngineName)
		dir := localDirectory(named)
		if dir == "" || hasFile(ctx, filepath.Join(dir, o.Dir()), func(info fs.FileInfo) bool { return wasPresent(c, info) }) {
			return false, err
		}
	}
	var written, total int
	hasFile(ctx, v.Mountpoint, func(info fs.FileInfo) bool {
		if isWritten(info) {
			written++
		}
		if info.Size() > 0 {
			total++
		}
		return total == maxComparedFiles
	})
	return 2*written > total, ctx.Err()
}

// wasPresent reports whether a file of a named volume can be one that c has used. Later containers
// write to the volume too, and the engine fills it from their image while c still runs.
func wasPresent(c *engine.Storage, info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if c.FinishedAt.IsZero() || !ok {
		return true
	}
	changedAt := time.Unix(stat.Ctim.Unix())
	isCopied := info.ModTime().Before(c.CreatedAt) && changedAt.After(c.CreatedAt)
	return changedAt.Before(c.FinishedAt) && !isCopied
}

// localDirectory returns "" if v is nil, or if only the engine can mount it.
func localDirectory(v *engine.Volume) string {
	switch {
	case v == nil || v.Driver != "local":
		return ""
	case v.Options["device"] == "":
		return v.Mountpoint
	}
	return boundDirectory(v.Options)
}

// hasFile reports whether a regular file in a tree matches. It follows no symbolic link.
func hasFile(ctx context.Context, dir string, match func(fs.FileInfo) bool) (found bool) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return ctx.Err() // a live volume changes during the walk
		}
		if info, err := entry.Info(); err == nil && match(info) {
			found = true
			return fs.SkipAll
		}
		return ctx.Err()
	})
	return found
}

// AnonymousData implements executor.ImageVolumes.
func (a *Agent) AnonymousData(ctx context.Context, volumes []assignment.Volume, containerID string) (_ *taskstate.AnonymousData, isPossible bool, _ error) {
	c, err := a.cfg.Engine.Storage(ctx, containerID)
	if err != nil {
		return nil, true, err
	}
	found, err := a.anonymousWithData(ctx, c)
	if len(found) == 0 {
		return nil, len(anonymousVolumes(c)) > 0, err
	}
	v := found[0]
	data := &taskstate.AnonymousData{Path: v.Path, Mount: v.Target, Volume: v.EngineName, Cause: taskstate.VolumeNotKept}
	tracked, isTracked := volumeNamed(volumes, v.EngineName)
	if isTracked {
		data.Volume = tracked.Source
	}
	_, hasLabel := imagevolume.LayoutOf(c.Labels)
	switch {
	case v.IsAbove():
		data.Cause = taskstate.VolumeAbove
	case v.IsOutside():
		data.Cause = taskstate.VolumeBeside
	case !hasLabel && isTracked && isKeepable(tracked, v.Overlap):
		data.Cause = taskstate.VolumeOfOldContainer
	}
	return data, true, nil
}

func volumeNamed(volumes []assignment.Volume, engineName string) (assignment.Volume, bool) {
	i := slices.IndexFunc(volumes, func(v assignment.Volume) bool { return v.Location.EngineName == engineName })
	if i < 0 {
		return assignment.Volume{}, false
	}
	return volumes[i], true
}

// TrashAnonymous moves the data that a stopped container has outside its named mounts to the trash.
// Call it before the container is removed with its anonymous volumes. The next inventory reports it.
func (a *Agent) TrashAnonymous(ctx context.Context, containerID string) error {
	if a.cfg.Engine == nil {
		return nil
	}
	_, release, err := a.locks.acquire(ctx, using, "container/"+containerID)
	if err != nil {
		return err
	}
	defer release()
	c, err := a.cfg.Engine.Storage(ctx, containerID)
	if err != nil || c.State == engine.Created {
		return ignoreNotFound(err)
	}
	found, err := a.anonymousWithData(ctx, c)
	if err != nil {
		return err
	}
	for _, v := range found {
		if err := a.trash(ctx, c, v); err != nil {
			return fmt.Errorf("move the anonymous volume at %s to the trash: %w", v.Path, err)
		}
	}
	return nil
}

// trash turns an anonymous volume into a plain location that is set aside.
func (a *Agent) trash(ctx context.Context, c *engine.Storage, v anonymousVolume) error {
	l := volumespec.Location{ID: volumerpc.AnonymousPrefix + v.Name[:24], Storage: volumespec.Storage{Driver: volumespec.Docker}}
	service := c.Labels[serviceNameLabel]
	name := service + "-" + volumerpc.AnonymousPrefix + v.Name[:8]
	var replaced []string
	err := a.change(ctx, l, using, func(p place) error {
		kept, surplus := trashedOf(p, service, c.Name)
		if kept >= maxTrashedPerService {
			replaced = surplus
		}
		if p.present() { // copied by an earlier attempt
			return nil
		}
		if err := p.save(record{Name: name}); err != nil {
			return err
		}
		if err := markOrigin(p, service, c.Name, kept >= maxTrashedPerService); err != nil {
			return err
		}
		label := volumerpc.Label{Name: name, Trashed: true, AnonymousPath: v.Path}
		if err := p.saveLabel(&storedLabel{Label: label}); err != nil {
			return err
		}
		a.cfg.Log.Info("moving an anonymous volume to the trash", "container", c.Name, "path", v.Path, "volume", name)
		return takeData(ctx, v.Mountpoint, p.data)
	})
	if err != nil {
		return err
	}
	for _, l.ID = range replaced {
		a.cfg.Log.Warn("deleting an anonymous volume because the trash has too many of its service", "service", service, "location", l.ID)
		if err := a.Delete(ctx, l); err != nil {
			return err
		}
	}
	return nil
}

func markOrigin(p place, service, container string, isSurplus bool) error {
	if err := durable.Write(p.file(serviceFile), []byte(service)); err != nil || !isSurplus {
		return err
	}
	return durable.Write(p.file(surplusFile), []byte(container))
}

// trashedOf counts the anonymous volumes of a service in the trash beside p, except those beyond
// the limit. Of these, it returns the IDs of the ones that come from another container.
func trashedOf(p place, service, container string) (kept int, surplus []string) {
	dirs, _ := filepath.Glob(filepath.Join(p.parent, volumerpc.AnonymousPrefix+"*")) // fails only for a malformed pattern
	for _, dir := range dirs {
		owner, _ := os.ReadFile(filepath.Join(dir, serviceFile)) // an unreadable entry does not count
		if string(owner) != service || !isDir(filepath.Join(dir, dataDir)) {
			continue
		}
		if origin, err := os.ReadFile(filepath.Join(dir, surplusFile)); err != nil {
			kept++
		} else if string(origin) != container {
			surplus = append(surplus, filepath.Base(dir))
		}
	}
	return kept, surplus
}
