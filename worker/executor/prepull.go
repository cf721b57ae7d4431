package executor

import (
	"context"
	"strings"

	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/worker/executor/pull"
)

// Prepull pulls an image unless the node has it. A task that needs the image meanwhile shares the pull.
func (e *Executor) Prepull(ctx context.Context, image assignment.Prepull) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request := pull.Request{
		Image: image.Image, ID: image.ImageID, Auth: image.Auth, Platform: image.Platform,
		Service: image.Service, Policy: runspec.PullMissing,
	}
	if image.Policy == runspec.PullNever {
		return e.lookUpImage(ctx, request)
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

// lookUpImage is ErrNotFound if the node lacks an image. It waits for no pull.
func (e *Executor) lookUpImage(ctx context.Context, request pull.Request) error {
	request.Policy = runspec.PullNever
	if err := e.puller.Provide(ctx, request, new(container.Config)); err != nil || request.ID != "" {
		return err
	}
	if strings.HasPrefix(request.Image, "sha256:") { // the puller leaves an ID to the engine
		_, err := e.cfg.Engine.Image(ctx, request.Image)
		return err
	}
	return nil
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
