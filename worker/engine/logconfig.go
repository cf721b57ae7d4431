package engine

import (
	"context"
	"errors"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
)

// DefaultLogConfig returns the log driver and options of containers that set none. The API reveals the
// options only in a container, so it creates one from an image under the given name, and never starts it.
func (e *Engine) DefaultLogConfig(ctx context.Context, name, imageRef string) (container.LogConfig, error) {
	if err := e.Remove(ctx, name); err != nil && !errdefs.IsNotFound(err) { // left by a daemon that was killed
		return container.LogConfig{}, err
	}
	id, err := e.Create(ctx, Spec{
		Name: name, Config: &container.Config{Image: imageRef, Entrypoint: []string{"none"}},
		HostConfig: &container.HostConfig{NetworkMode: "none"},
	})
	if err != nil {
		return container.LogConfig{}, err
	}
	got, err := e.client().ContainerInspect(ctx, id)
	err = errors.Join(kind(err), e.Remove(ctx, id))
	if err != nil {
		return container.LogConfig{}, err
	}
	return got.HostConfig.LogConfig, nil
}
