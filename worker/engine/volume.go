package engine

import (
	"context"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/volume"

	"shoal/internal/apierr"
)

// Volume is a volume of the engine.
type Volume struct {
	Name, Driver    string
	Mountpoint      string
	Labels, Options map[string]string
}

// VolumeUser is a container with the volumes that it mounts.
type VolumeUser struct {
	Summary
	Paused bool
	// Writable has an entry for each volume, by name, and for each bind mount, by host path.
	Writable map[string]bool
}

// DataRoot returns the directory in which the engine stores its data.
func (e *Engine) DataRoot(ctx context.Context) (string, error) {
	info, err := e.client().Info(ctx)
	return info.DockerRootDir, kind(err)
}

// Volume returns a volume, or ErrNotFound.
func (e *Engine) Volume(ctx context.Context, name string) (Volume, error) {
	v, err := e.client().VolumeInspect(ctx, name)
	return volumeOf(v), kind(err)
}

// Volumes lists the volumes of all drivers. It is not complete if a plugin has failed.
func (e *Engine) Volumes(ctx context.Context) (list []Volume, complete bool, _ error) {
	got, err := e.client().VolumeList(ctx, volume.ListOptions{})
	for _, v := range got.Volumes {
		list = append(list, volumeOf(*v))
	}
	return list, err == nil && len(got.Warnings) == 0, kind(err)
}

// CreateVolume creates a volume. If one with that name exists, it is returned unchanged.
func (e *Engine) CreateVolume(ctx context.Context, v Volume) (Volume, error) {
	got, err := e.client().VolumeCreate(ctx, volume.CreateOptions{Name: v.Name, Driver: v.Driver, DriverOpts: v.Options, Labels: v.Labels})
	return volumeOf(got), kind(err)
}

func volumeOf(v volume.Volume) Volume {
	return Volume{Name: v.Name, Driver: v.Driver, Mountpoint: v.Mountpoint, Labels: v.Labels, Options: v.Options}
}

// RemoveVolume removes a volume. It is ErrConflict while any container refers to it.
func (e *Engine) RemoveVolume(ctx context.Context, name string) error {
	return kind(e.client().VolumeRemove(ctx, name, false))
}

// CheckVolumePlugin fails unless a plugin is installed and responds. The engine reports
// the volumes of any other plugin as not found.
func (e *Engine) CheckVolumePlugin(ctx context.Context, name string) error {
	list, err := e.client().VolumeList(ctx, volume.ListOptions{Filters: filters.NewArgs(filters.Arg("driver", name))})
	if err != nil {
		return kind(err)
	}
	if i := slices.IndexFunc(list.Warnings, func(w string) bool { return strings.Contains(w, name) }); i >= 0 {
		return apierr.Unavailable("volume plugin %s does not respond: %s", name, list.Warnings[i])
	}
	d, err := e.Describe(ctx)
	if err == nil && !slices.ContainsFunc(d.Engine.Plugins, func(p swarm.PluginDescription) bool {
		return p.Type == "Volume" && (p.Name == name || p.Name == name+":latest")
	}) {
		return apierr.Unavailable("volume plugin %s is not installed or not running on this node", name)
	}
	return err
}

// VolumeUsers returns the containers that refer to a volume or host path, running or not. Without a
// name, it returns all running containers.
func (e *Engine) VolumeUsers(ctx context.Context, name string) ([]VolumeUser, error) {
	var options container.ListOptions
	if name != "" {
		options = container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("volume", name))}
	}
	list, err := e.client().ContainerList(ctx, options)
	if err != nil {
		return nil, kind(err)
	}
	users := make([]VolumeUser, len(list))
	for i, c := range list {
		users[i] = VolumeUser{Summary: summarize(c), Paused: c.State == container.StatePaused, Writable: map[string]bool{}}
		for _, m := range c.Mounts {
			if source := sourceOf(m); source != "" {
				users[i].Writable[source] = users[i].Writable[source] || m.RW
			}
		}
	}
	// The engine's filter also matches the targets of mounts.
	return slices.DeleteFunc(users, func(u VolumeUser) bool {
		_, isMounted := u.Writable[name]
		return name != "" && !isMounted
	}), nil
}

// RemoveStopped is Remove, but ErrConflict if the container is running.
func (e *Engine) RemoveStopped(ctx context.Context, id string) error {
	return kind(e.client().ContainerRemove(ctx, id, container.RemoveOptions{RemoveVolumes: true}))
}

// RemoveKeepingVolumes is RemoveStopped, but leaves the container's anonymous volumes.
func (e *Engine) RemoveKeepingVolumes(ctx context.Context, id string) error {
	return kind(e.client().ContainerRemove(ctx, id, container.RemoveOptions{}))
}

// Pause freezes the processes of a container.
func (e *Engine) Pause(ctx context.Context, id string) error {
	return kind(e.client().ContainerPause(ctx, id))
}

// Unpause undoes Pause. A container that is not paused is left alone.
func (e *Engine) Unpause(ctx context.Context, id string) error {
	err := e.client().ContainerUnpause(ctx, id)
	if err == nil {
		return nil
	}
	// The status for a container that is not paused differs between engines.
	if c, inspectErr := e.client().ContainerInspect(ctx, id); inspectErr == nil && c.State != nil && !c.State.Paused {
		return nil
	}
	return kind(err)
}
