package cluster

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"shoal/internal/tick"
)

const (
	releaseMemoryEvery = 15 * time.Second
	// maxScannedHeap is the size up to which an extra garbage collection is cheap.
	maxScannedHeap = 32 << 20
	// minGarbage is what must have been allocated to make one worthwhile.
	minGarbage = 2 << 20
)

// releaseMemory returns unused memory to the kernel until stop is called. The runtime alone
// would keep twice the live heap, and after a deploy more, for minutes.
func releaseMemory(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var releasing sync.WaitGroup
	releasing.Go(func() {
		samples := []metrics.Sample{{Name: "/gc/scan/heap:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
		var releasedAt uint64 // the allocated bytes at that time
		for tick.Wait(ctx, releaseMemoryEvery) == nil {
			metrics.Read(samples)
			scanned := samples[0].Value.Uint64()
			allocated := samples[1].Value.Uint64()
			if scanned <= maxScannedHeap && allocated-releasedAt >= minGarbage {
				releasedAt = allocated
				debug.FreeOSMemory()
			}
		}
	})
	return func() {
		cancel()
		releasing.Wait()
	}
}
