package builder

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/docker/go-units"

	"shoal/api/imagespec"
	"shoal/core/imagebuild"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
)

const (
	// Builds leave this much to the node's tasks, or on a small node a share of what it has.
	memoryReserve = 256 << 20
	memoryShare   = 8
	diskReserve   = 2 << 30
	diskShare     = 10

	// checkEvery is about the time in which a process fills a quarter of memoryReserve.
	checkEvery = 50 * time.Millisecond
	// releaseTimeout limits the wait for the engine to end the step of a stopped build.
	releaseTimeout = 10 * time.Second
	// cpuShares is an eighth of a task's.
	cpuShares = 128
)

// Resources are those of a node, in bytes. A total of 0 is unknown.
type Resources struct {
	MemoryTotal, MemoryAvailable, SwapFree int64
	DiskTotal, DiskFree                    int64
}

func (r Resources) memoryReserve() int64 { return min(memoryReserve, r.MemoryTotal/memoryShare) }

// shortage says what a build must not take more of, or returns "".
func (r Resources) shortage() string {
	size := func(bytes int64) string { return units.BytesSize(float64(bytes)) }
	if reserve := r.memoryReserve(); r.MemoryAvailable+r.SwapFree < reserve {
		return fmt.Sprintf("less than %s of memory is left for the node's tasks; use less in the Dockerfile, or build on a larger node "+
			"with 'shoal node update --label-add %s=true NODE'", size(reserve), imagespec.BuilderLabel)
	}
	if reserve := min(diskReserve, r.DiskTotal/diskShare); r.DiskFree < reserve {
		return fmt.Sprintf("less than %s of the node's disk is left for its tasks; 'shoal node df' shows where the space is", size(reserve))
	}
	return ""
}

// limits end a classic build if the guard comes too late. They are above its threshold, because it can explain the failure.
func (r Resources) limits() imagebuild.Limits {
	const leastMemory = 64 << 20
	limits := imagebuild.Limits{CPUShares: cpuShares}
	if r.MemoryTotal > 0 {
		limits.MemoryBytes = max(r.MemoryAvailable-r.memoryReserve()/2, leastMemory)
		limits.MemorySwapBytes = limits.MemoryBytes + r.SwapFree
	}
	return limits
}

// Guard runs a build, and cancels it before it exhausts the memory or the disk of the node. It then returns *imagespec.BuildFailure.
func (b *Builder) Guard(ctx context.Context, build func(context.Context, imagebuild.Limits) error) error {
	return b.cfg.Record(ctx, func() error {
		resources := b.cfg.Resources()
		if shortage := resources.shortage(); shortage != "" {
			return apierr.Precondition("the build was not started: %s", shortage)
		}
		buildCtx, cancel := context.WithCancelCause(ctx)
		var watching sync.WaitGroup
		defer watching.Wait()
		defer cancel(nil)
		watching.Go(func() { cancel(b.watch(buildCtx)) })
		watching.Go(func() { exposeSteps(buildCtx, b.cfg.Proc) })
		err := build(buildCtx, resources.limits())
		if failure, wasStopped := errors.AsType[*imagespec.BuildFailure](context.Cause(buildCtx)); wasStopped && err != nil {
			b.awaitRelease(ctx)
			return failure
		}
		return err
	})
}

// watch returns when ctx ends, or when the build must.
func (b *Builder) watch(ctx context.Context) error {
	for backoff.Pause(ctx, checkEvery) == nil {
		if shortage := b.cfg.Resources().shortage(); shortage != "" {
			return &imagespec.BuildFailure{Message: "the build was stopped: " + shortage}
		}
	}
	return nil
}

// awaitRelease waits for the engine to free what a stopped build has taken. Otherwise, the next build would be refused,
// or get a low memory limit.
func (b *Builder) awaitRelease(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	previous := b.cfg.Resources()
	for backoff.Pause(ctx, checkEvery) == nil {
		current := b.cfg.Resources()
		isStillFreeing := current.MemoryAvailable > previous.MemoryAvailable
		if current.shortage() == "" && !isStillFreeing {
			return
		}
		previous = current
	}
}
