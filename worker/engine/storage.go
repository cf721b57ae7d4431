package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
)

// Storage is what a container has mounted.
type Storage struct {
	Summary
	ImageID string
	// StartedAt is zero if the container has never run.
	CreatedAt, StartedAt time.Time
	// Ports are the TCP ports that it or its image exposes, sorted.
	Ports []uint32
	// ImageVolumes are the paths of its image's VOLUME instructions.
	ImageVolumes []string
	Host         *container.HostConfig
	// Volumes are those of the local driver, named or anonymous, by target.
	Volumes map[string]Volume
	// Writable has the volume names and host paths of its writable mounts, by target.
	Writable map[string]string
}

// sourceOf returns the volume name or the host path of a mount, or "" if it has neither.
func sourceOf(m container.MountPoint) string {
	if m.Type == mount.TypeBind {
		return m.Source
	}
	return m.Name
}

// Storage returns the mounts of a container.
func (e *Engine) Storage(ctx context.Context, id string) (*Storage, error) {
	got, err := e.client().ContainerInspect(ctx, id)
	if err != nil {
		return nil, kind(err)
	}
	c, err := observe(got)
	if err != nil {
		return nil, err
	}
	s := &Storage{
		Summary: c.Summary, ImageID: got.Image, Host: got.HostConfig,
		ImageVolumes: slices.Collect(maps.Keys(got.Config.Volumes)), Volumes: map[string]Volume{}, Writable: map[string]string{},
	}
	for _, m := range got.Mounts {
		if m.Type == mount.TypeVolume && m.Driver == "local" {
			s.Volumes[m.Destination] = Volume{Name: m.Name, Driver: m.Driver, Mountpoint: m.Source}
		}
		if m.RW && sourceOf(m) != "" {
			s.Writable[m.Destination] = sourceOf(m)
		}
	}
	for port := range got.Config.ExposedPorts {
		if port.Proto() == "tcp" {
			s.Ports = append(s.Ports, parsePort(port.Port()))
		}
	}
	slices.Sort(s.Ports)
	s.StartedAt, _ = time.Parse(time.RFC3339Nano, got.State.StartedAt) // zero if the engine does not know it
	s.CreatedAt, err = time.Parse(time.RFC3339Nano, got.Created)
	return s, err
}

// WithFreshVolumes calls use with the anonymous volumes that a new container of the same image as like
// gets, by target. One is at the given target. It creates that container under the given name, never starts it, and removes it.
func (e *Engine) WithFreshVolumes(ctx context.Context, name string, like *Storage, target string, use func(map[string]Volume) error) error {
	if err := e.Remove(ctx, name); err != nil && !errdefs.IsNotFound(err) { // left by a daemon that was killed
		return err
	}
	id, err := e.Create(ctx, Spec{
		Name: name, Config: &container.Config{Image: like.ImageID, Entrypoint: []string{"none"}, Volumes: map[string]struct{}{target: {}}},
		HostConfig: &container.HostConfig{NetworkMode: "none", UsernsMode: like.Host.UsernsMode},
	})
	if err != nil {
		return err
	}
	fresh, err := e.Storage(ctx, id)
	if err == nil {
		err = use(fresh.Volumes)
	}
	return errors.Join(err, e.Remove(context.WithoutCancel(ctx), id))
}
