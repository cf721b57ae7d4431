package engine

import (
	"context"
	"io"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"
)

// Save returns an image as docker save writes it.
func (e *Engine) Save(ctx context.Context, id string) (io.ReadCloser, error) {
	archive, err := e.client().ImageSave(ctx, []string{id})
	return archive, kind(err)
}

// RunOnce runs a container to its end, writes its last lines to out, and removes it. It
// replaces a container with that name, which an interrupted call may have left.
func (e *Engine) RunOnce(ctx context.Context, name string, c *container.Config, h *container.HostConfig, out io.Writer) (int64, error) {
	remove := func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
		defer cancel()
		_ = e.client().ContainerRemove(ctx, name, container.RemoveOptions{Force: true, RemoveVolumes: true}) // it may not exist
	}
	remove()
	defer remove()
	_, err := e.client().ContainerCreate(ctx, c, h, nil, nil, name)
	if err != nil {
		return 0, kind(err)
	}
	if err := e.Start(ctx, name); err != nil {
		return 0, err
	}
	ended, failed := e.client().ContainerWait(ctx, name, container.WaitConditionNotRunning)
	select {
	case err := <-failed:
		return 0, kind(err)
	case exit := <-ended:
		logs, err := e.client().ContainerLogs(ctx, name, container.LogsOptions{ShowStdout: true, ShowStderr: true, Tail: "3"})
		if err == nil { // not every log driver can be read
			defer logs.Close()
			_, _ = stdcopy.StdCopy(out, out, logs)
		}
		return exit.StatusCode, nil
	}
}
