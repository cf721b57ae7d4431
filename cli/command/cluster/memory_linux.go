package cluster

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"shoal/internal/backoff"
)

const (
	releaseMemoryEvery = 15 * time.Second
	// maxReleasedHeap is the live heap up to which an extra garbage collection costs almost nothing.
	maxReleasedHeap = 32 << 20
)

// releaseMemory returns unused memory to the kernel until stop is called. The runtime alone
// would keep twice the live heap, and after a deploy more, for minutes.
func releaseMemory(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var releasing sync.WaitGroup
	releasing.Go(func() {
		liveHeap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		for backoff.Pause(ctx, releaseMemoryEvery) == nil {
			metrics.Read(liveHeap)
			if liveHeap[0].Value.Uint64() <= maxReleasedHeap {
				debug.FreeOSMemory()
			}
		}
	})
	return func() {
		cancel()
		releasing.Wait()
	}
}
