package firstgc

import (
	"runtime"
	"runtime/metrics"
	"testing"
)

func TestFirstCollectionRestoresTheSetting(t *testing.T) {
	current := func() uint64 {
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	if got := current(); stats.NumGC == 0 && got != percent {
		t.Errorf("GOGC is %d before the first collection, want %d", got, percent)
	}
	runtime.GC()
	for current() == percent { // the cleanup has its own goroutine
		runtime.Gosched()
	}
}
