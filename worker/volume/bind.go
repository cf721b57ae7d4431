package volume

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/apierr"
	"shoal/worker/engine"
)

// The labels of engine volumes.
const (
	// locationLabel marks the engine volume of a managed location, and holds its ID.
	locationLabel = "shoal.volume.location"
	// sharedLabel holds the location's directory if other nodes can set it aside.
	sharedLabel = "shoal.volume.shared"
	// stagedLabel marks a plain volume that was created for the data of a location.
	stagedLabel = "shoal.volume.staged"
)

// engineVolume describes the volume through which containers mount a managed location.
func (p place) engineVolume() engine.Volume {
	v := engine.Volume{Name: p.EngineName, Labels: map[string]string{locationLabel: p.ID}}
	if p.Traits().Opaque {
		v.Driver, v.Options = p.Plugin, p.Options
		return v
	}
	if !p.Driver.Local() {
		v.Labels[sharedLabel] = p.dir
	}
	v.Driver, v.Options = "local", map[string]string{"type": "none", "o": "bind", "device": p.data}
	return v
}

// findVolume returns nil if the engine has no such volume.
func (a *Agent) findVolume(ctx context.Context, name string) (*engine.Volume, error) {
	if name == "" {
		return nil, nil
	}
	switch v, err := a.engine.Volume(ctx, name); {
	case errdefs.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, apierr.Unavailable("inspect volume %s: %v", name, err)
	default:
		return &v, nil
	}
}

// bind creates the engine volume of a managed location, which a prune may have removed,
// or replaces one that leads to an earlier data root.
func (a *Agent) bind(ctx context.Context, p place) error {
	if err := a.removeHalfCreated(ctx, p.EngineName); err != nil {
		return err
	}
	v, err := a.findVolume(ctx, p.EngineName)
	switch {
	case err != nil:
		return err
	case p.misdirected(v):
		if err := a.checkOldCopy(ctx, p); err != nil {
			return err
		}
	case v != nil && v.Labels[locationLabel] == p.ID:
		return nil
	case v != nil && !a.stale(ctx, v):
		return nameTaken(p.EngineName)
	}
	if v != nil {
		if err := a.removeVolume(ctx, v.Name); err != nil {
			return err
		}
	}
	created, err := a.createVolume(ctx, p.engineVolume())
	if err == nil && created.Labels[locationLabel] != p.ID {
		return nameTaken(p.EngineName)
	}
	return err
}

// stale reports whether v refers to shared storage that another node has set aside.
func (a *Agent) stale(ctx context.Context, v *engine.Volume) bool {
	dir := v.Labels[sharedLabel]
	if dir == "" || v.Options["device"] == "" {
		return false
	}
	active, err := probe(ctx, &a.probes, filepath.Dir(dir), func() (bool, error) { return place{dir: dir}.activeName() == v.Name, nil })
	return err == nil && !active
}

func nameTaken(name string) error {
	return apierr.Conflict("another Docker volume on this node is called %s; remove it with docker volume rm", name)
}

// unbind removes the engine volume called name if it belongs to p. No data is deleted.
func (a *Agent) unbind(ctx context.Context, p place, name string) error {
	v, err := a.findVolume(ctx, name)
	if v == nil || v.Labels[locationLabel] != p.ID {
		return err
	}
	return a.removeVolume(ctx, name)
}

// removeVolume removes an engine volume, and the stopped tasks that prevent that.
func (a *Agent) removeVolume(ctx context.Context, name string) error {
	if err := a.evict(ctx, name); err != nil {
		return err
	}
	if err := a.engine.RemoveVolume(ctx, name); err != nil && !errdefs.IsNotFound(err) {
		return apierr.Unavailable("remove volume %s: %v", name, err)
	}
	return nil
}

// evict removes the containers of a volume if all of them are stopped tasks.
func (a *Agent) evict(ctx context.Context, name string) error {
	users, err := a.engine.VolumeUsers(ctx, name)
	if err != nil {
		return err
	}
	for _, u := range users {
		if u.State == engine.Running {
			return inUse(name, u)
		}
		if u.Labels[a.cfg.TaskLabel] == "" {
			return apierr.Unavailable("volume %s is used by the stopped container %s; remove it with docker rm", name, u.Name)
		}
	}
	if err := a.saveLogs(ctx, users); err != nil {
		return apierr.Unavailable("remove the containers of volume %s: %v", name, err)
	}
	for _, u := range users {
		if err := a.removeContainer(ctx, u.ID, name, a.engine.RemoveStopped); ignoreNotFound(err) != nil {
			return apierr.Unavailable("remove container %s from volume %s: %v", u.Name, name, err)
		}
	}
	return nil
}

// saveLogs has a short time for all containers, because the service may be stopped meanwhile.
func (a *Agent) saveLogs(ctx context.Context, users []engine.VolumeUser) error {
	const limit = 10 * time.Second
	if a.cfg.SaveLog == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, u := range users {
		if err := a.cfg.SaveLog(ctx, u.ID); err != nil {
			return err
		}
	}
	return nil
}

// running returns the running and paused containers of an engine volume, which may be "". A host path
// stays where it is whatever happens to its volume, so only its writers count.
func (a *Agent) running(ctx context.Context, name string) (running []engine.VolumeUser, _ error) {
	if name == "" {
		return nil, nil
	}
	users, err := a.engine.VolumeUsers(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("list the containers of volume %s: %w", name, err)
	}
	for _, u := range users {
		onlyReadsPath := filepath.IsAbs(name) && !u.Writable[name]
		if u.State == engine.Running && !onlyReadsPath {
			running = append(running, u)
		}
	}
	return running, nil
}

func (a *Agent) checkIdle(ctx context.Context, name string) error {
	users, err := a.running(ctx, name)
	if len(users) > 0 {
		return inUse(name, users[0])
	}
	return err
}

func inUse(name string, u engine.VolumeUser) error {
	return apierr.Unavailable("volume %s is in use by container %s", name, u.Name)
}
