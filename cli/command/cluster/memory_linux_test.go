package cluster

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestMemoryIsReleasedOnlyWhileTheHeapIsSmall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer releaseMemory(t.Context())()
		releasesInOnePeriod := func() uint32 {
			var before, after runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&before)
			time.Sleep(releaseMemoryEvery) // virtual time
			synctest.Wait()
			runtime.ReadMemStats(&after)
			return after.NumForcedGC - before.NumForcedGC
		}
		if got := releasesInOnePeriod(); got != 1 {
			t.Errorf("%d releases with a small heap, want 1", got)
		}
		large := make([]byte, maxReleasedHeap)
		if got := releasesInOnePeriod(); got != 0 {
			t.Errorf("%d releases with a large heap, want none", got)
		}
		runtime.KeepAlive(large)
	})
}
