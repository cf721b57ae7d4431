package volume

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"shoal/core/volumerpc"
	"shoal/internal/apierr"
)

// verifyCommandTime limits a claim's verify_command.
const verifyCommandTime = time.Hour

// CheckData implements volumerpc.Archiver.
func (a *Agent) CheckData(ctx context.Context, r volumerpc.CheckRequest) error {
	image, err := a.localImage(ctx, r.Image)
	if err != nil {
		return fmt.Errorf("verify_command needs image %s: %w", r.Image, err)
	}
	var mounts []mount.Mount
	for _, other := range r.Others {
		err := a.fill(ctx, other.Location, func(_ context.Context, p place) error { // which refuses live data
			mounts = append(mounts, mount.Mount{Type: mount.TypeBind, Source: p.data, Target: other.Target})
			return nil
		})
		if err != nil {
			return err
		}
	}
	return a.fill(ctx, r.Location, func(ctx context.Context, p place) error {
		ctx, cancel := context.WithTimeoutCause(ctx, verifyCommandTime,
			apierr.Precondition("verify_command did not end within %s", verifyCommandTime))
		defer cancel()
		var output head
		code, err := a.cfg.Engine.RunOnce(ctx, "shoal-verify-"+p.ID, &container.Config{
			Image: image.ID, Entrypoint: r.Command, User: r.User, Healthcheck: &container.HealthConfig{Test: []string{"NONE"}},
		}, &container.HostConfig{
			NetworkMode: "none", Memory: r.Memory, NanoCPUs: r.NanoCPUs,
			Mounts: append(mounts, mount.Mount{Type: mount.TypeBind, Source: p.data, Target: r.Target}),
		}, &output)
		switch {
		case err != nil:
			return cmp.Or(context.Cause(ctx), fmt.Errorf("run verify_command: %w", err))
		case code != 0:
			return errdefs.ErrDataLoss.WithMessage(fmt.Sprintf("verify_command exited with code %d: %s", code, bytes.TrimSpace(output)))
		}
		return nil
	})
}
