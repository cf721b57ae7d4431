package volume

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/datapath"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/host/durable"
	"shoal/worker/engine"
)

const (
	// maxTrashedPerService keeps a crash loop or a frequent job from filling the disk. The oldest entries stay,
	// because they have the data from before the fault. So does the newest, which has the last writes.
	maxTrashedPerService = 20

	// serviceFile holds the name of the service that the location of an anonymous volume comes from.
	serviceFile = "service"
	// surplusFile marks such a location beyond the limit, which the next one replaces unless it is undeleted.
	surplusFile = "surplus"

	serviceNameLabel = "com.docker.swarm.service.name"
)

// RemoveContainer removes a container. Of its anonymous volumes, the tracked ones stay, and the others
// go to the trash if they have data. The next inventory reports those.
func (a *Agent) RemoveContainer(ctx context.Context, id string) error {
	return a.removeContainer(ctx, id, "", a.engine.Remove)
}

// removeContainer leaves the volume called locked to its caller. remove is used if no anonymous volume has to stay.
func (a *Agent) removeContainer(ctx context.Context, id, locked string, remove func(context.Context, string) error) error {
	_, release, err := a.locks.acquire(ctx, using, "container/"+id)
	if err != nil {
		return err
	}
	defer release()
	c, err := a.engine.Storage(ctx, id)
	if err != nil {
		return err
	}
	var keepsAny bool
	var unwanted []string
	for target, v := range c.Volumes {
		if !isOwnAnonymous(c, target) {
			continue
		}
		isKept := v.Name == locked
		if !isKept {
			if isKept, err = a.keepOrTrash(ctx, c, target); err != nil {
				return fmt.Errorf("move the anonymous volume at %s to the trash: %w", target, err)
			}
		}
		keepsAny = keepsAny || isKept
		if !isKept {
			unwanted = append(unwanted, v.Name)
		}
	}
	if !keepsAny {
		return remove(ctx, id)
	}
	err = a.engine.RemoveKeepingVolumes(ctx, id)
	for _, name := range unwanted {
		if err == nil {
			err = ignoreNotFound(a.engine.RemoveVolume(ctx, name))
		}
	}
	return err
}

func anonymousLocation(engineName string) volumespec.Location {
	return volumespec.Location{ID: volumerpc.AnonymousLocation(engineName), Driver: volumespec.Docker}
}

// isTrackedAnonymous reports whether the node knows that the cluster has a record of an anonymous volume.
// If that news is late, the data goes to the trash, and the leader activates it again.
func (a *Agent) isTrackedAnonymous(p place) bool {
	if label := p.label(); label != nil {
		return label.AnonymousPath == ""
	}
	return slices.ContainsFunc(a.tasks(), func(t assignment.Task) bool {
		return slices.ContainsFunc(t.Volumes, func(v assignment.Volume) bool { return v.Location.ID == p.ID })
	})
}

// claimAnonymous keeps the removal of the container that has created a volume from taking it away from a later task.
func (a *Agent) claimAnonymous(ctx context.Context, p place, v assignment.Volume) error {
	if !volumerpc.IsAnonymous(p.EngineName) {
		return nil
	}
	if p.present() {
		return apierr.Unavailable("waiting for its data to return from the trash")
	}
	a.addFirstLabel(ctx, p, v.Label)
	return durable.Remove(p.file(hiddenFile))
}

// keepOrTrash reports whether the anonymous volume at a target must outlive its container.
func (a *Agent) keepOrTrash(ctx context.Context, c *engine.Storage, target string) (isKept bool, _ error) {
	p, err := a.placeOf(ctx, anonymousLocation(c.Volumes[target].Name))
	if err != nil || a.isTrackedAnonymous(p) { // without its lock, which an operation may hold while it waits for this removal
		return true, err
	}
	isTemporary := datapath.IsTemporary(target) || c.Labels[stackspec.OneOffLabel] != ""
	if isTemporary || !hasChanged(ctx, c, target) {
		return false, ctx.Err()
	}
	return a.trash(ctx, c, target)
}

// trash turns an anonymous volume into a plain location that is set aside, unless it has been tracked meanwhile.
func (a *Agent) trash(ctx context.Context, c *engine.Storage, target string) (isKept bool, _ error) {
	v := c.Volumes[target]
	l := anonymousLocation(v.Name)
	service := c.Labels[serviceNameLabel]
	name := service + "-" + volumerpc.AnonymousPrefix + v.Name[:8]
	var replaced []string
	err := a.change(ctx, l, using, func(p place) error {
		if isKept = a.isTrackedAnonymous(p); isKept {
			return nil
		}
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
		label := volumerpc.Label{Name: name, Trashed: true, AnonymousPath: target}
		if err := p.saveLabel(&storedLabel{Label: label}); err != nil {
			return err
		}
		a.cfg.Log.Info("moving an anonymous volume to the trash", "container", c.Name, "path", target, "volume", name)
		return takeData(ctx, v.Mountpoint, p.data)
	})
	if err != nil {
		return false, err
	}
	for _, l.ID = range replaced {
		a.cfg.Log.Warn("deleting an anonymous volume because the trash has too many of its service", "service", service, "location", l.ID)
		if err := a.Delete(ctx, l); err != nil {
			return false, err
		}
	}
	return isKept, nil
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
