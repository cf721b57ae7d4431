package worker

import (
	"context"
	"net/http"

	"github.com/containerd/errdefs"

	"shoal/core/imagebuild"
	"shoal/internal/host/hostinfo"
	"shoal/worker/builder"
	"shoal/worker/engine"
	"shoal/worker/usage"
)

// newBuilder needs w.images.
func (w *Worker) newBuilder(docker *engine.Engine) *builder.Builder {
	return builder.New(builder.Config{
		Engine: docker.Builds, Dir: docker.LastDataRoot, Proc: "/proc", Record: w.images.Build,
		Resources: func() (r builder.Resources) {
			r.MemoryTotal, r.MemoryAvailable = hostinfo.Memory()
			r.SwapFree = hostinfo.FreeSwap()
			for _, disk := range usage.Disks(docker.LastDataRoot()) {
				r.DiskTotal = disk.Total
				r.DiskFree = disk.Free
			}
			return r
		},
		Keep: func(ctx context.Context, id, name string) error {
			if err := w.images.Adopt(ctx, id, name, nil); err != nil {
				return err
			}
			return docker.Tag(ctx, id, name)
		},
	})
}

// ServeBuild runs a build for a manager.
func (w *Worker) ServeBuild(out http.ResponseWriter, r *http.Request) error {
	if w.builder == nil {
		return errdefs.ErrNotImplemented.WithMessage("this node's engine cannot build images")
	}
	return w.builder.Serve(out, r)
}

// GuardBuild runs a build that a client has sent to this node's engine, and cancels it before the node's tasks lack memory or disk space.
func (w *Worker) GuardBuild(ctx context.Context, build func(context.Context, imagebuild.Limits) error) error {
	if w.builder == nil {
		return build(ctx, imagebuild.Limits{})
	}
	return w.builder.Guard(ctx, build)
}
