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
		releasesInOnePeriod := func(garbageBytes int) uint32 {
			runtime.KeepAlive(make([]byte, garbageBytes))
			var before, after runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&before)
			time.Sleep(releaseMemoryEvery) // virtual time
			synctest.Wait()
			runtime.ReadMemStats(&after)
			return after.NumForcedGC - before.NumForcedGC
		}
		if got := releasesInOnePeriod(minGarbage); got != 1 {
			t.Errorf("%d releases with a small heap, want 1", got)
		}
		if got := releasesInOnePeriod(0); got != 0 {
			t.Errorf("%d releases without garbage, want none", got)
		}
		large := make([]*int, maxScannedHeap/4) // pointers have at least 4 bytes
		if got := releasesInOnePeriod(minGarbage); got != 0 {
			t.Errorf("%d releases with a large heap, want none", got)
		}
		runtime.KeepAlive(large)
	})
}
