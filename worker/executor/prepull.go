package executor

import (
	"context"

	"github.com/docker/docker/api/types/container"

	"shoal/api/assignment"
	"shoal/api/runspec"
	"shoal/worker/executor/internal/pull"
)

// Prepull pulls an image unless the node has it. A task that needs the image meanwhile shares the pull.
func (e *Executor) Prepull(ctx context.Context, image assignment.Prepull) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request := pull.Request{
		Image: image.Image, ID: image.ImageID, Auth: image.Auth, Platform: image.Platform,
		Service: image.Service, Policy: runspec.PullMissing,
	}
	result := make(chan error, 1)
	job := func(running context.Context) {
		defer context.AfterFunc(running, cancel)()
		result <- e.puller.Provide(ctx, request, new(container.Config))
	}
	select {
	case e.prepulls <- job:
		return <-result
	case <-ctx.Done():
		return ctx.Err()
	}
}

// runPrepulls runs one at a time, which leaves the other pull slots to tasks.
func (e *Executor) runPrepulls(ctx context.Context) error {
	for {
		select {
		case job := <-e.prepulls:
			job(ctx)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
