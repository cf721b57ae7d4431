package volume

import (
	"context"
	"path/filepath"

	"github.com/docker/docker/api/types/container"

	"shoal/worker/engine"
)

// volumeEngine is the part of engine.Engine that the agent uses.
type volumeEngine interface {
	DataRoot(ctx context.Context) (string, error)
	Volume(ctx context.Context, name string) (engine.Volume, error)
	Volumes(ctx context.Context) (list []engine.Volume, complete bool, err error)
	CreateVolume(ctx context.Context, v engine.Volume) (engine.Volume, error)
	RemoveVolume(ctx context.Context, name string) error
	CheckVolumePlugin(ctx context.Context, name string) error
	VolumeUsers(ctx context.Context, name string) ([]engine.VolumeUser, error)
	Storage(ctx context.Context, id string) (*engine.Storage, error)
	Remove(ctx context.Context, id string) error
	RemoveStopped(ctx context.Context, id string) error
	RemoveKeepingVolumes(ctx context.Context, id string) error
	Pause(ctx context.Context, id string) error
	Unpause(ctx context.Context, id string) error
	Exec(ctx context.Context, id string, o container.ExecOptions) (engine.Output, error)
}

// Host is a simulated host, for tests that run several agents in one process.
type Host interface {
	volumeEngine
	// Root is the directory below which the host has the paths of classes and registered volumes.
	Root() string
}

// hostPath returns where this process finds the path of a class or a registered volume.
func (a *Agent) hostPath(path string) string {
	if a.cfg.Host == nil || path == "" {
		return path
	}
	return filepath.Join(a.cfg.Host.Root(), path)
}
