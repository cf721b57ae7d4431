package archive

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/metrics"
	"sync"
	"testing"
	"time"

	"shoal/api/usage"
)

// writeWeek records services with three tasks and a busy route each. Hours that are rewritten anyway get only a record per step.
func writeWeek(a *Archive, start time.Time, services int) {
	end := start.Add(usage.Week)
	for at, step := start, usage.CoarseStep; at.Before(end); at = at.Add(step) {
		if end.Sub(at) <= time.Hour {
			step = usage.Resolution
		} else if end.Sub(at) <= usage.FineHours*time.Hour {
			step = usage.FineStep
		}
		in := interval(at, 0)
		clear(in.Tasks)
		var batch usage.Batch
		for i := range services {
			id := fmt.Sprintf("%025d", i)
			for range 3 * min(step/usage.Resolution, 6) {
				in.Tasks[id] = append(in.Tasks[id], usage.Amount{NanoCPUs: rand.N[int64](1e9), MemoryBytes: rand.N[int64](1 << 30)})
			}
			m := usage.RouteMinute{ServiceID: id, Route: fmt.Sprint("service", i, ".example.com"), Time: at.Truncate(time.Minute)}
			for range 100 {
				m.Observe(time.Duration(rand.ExpFloat64()*float64(50*time.Millisecond)), rand.N(100) == 0, false)
			}
			batch.Minutes = append(batch.Minutes, m)
		}
		a.AddInterval(in)
		a.AddBatch(batch)
	}
}

// heapMiB returns the size of all objects, including garbage that has not been collected.
func heapMiB() float64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return float64(sample[0].Value.Uint64()) / (1 << 20)
}

func watchHeap() (stop func() (peakMiB float64)) {
	var peak float64
	var watching sync.WaitGroup
	done := make(chan struct{})
	watching.Go(func() {
		for {
			peak = max(peak, heapMiB())
			select {
			case <-done:
				return
			case <-time.After(time.Millisecond):
			}
		}
	})
	return func() float64 {
		close(done)
		watching.Wait()
		return peak
	}
}

// BenchmarkWeek reports what a week of 100 services adds to the heap of the same process without them: what stays,
// and the peak during the hourly maintenance and queries for all services.
func BenchmarkWeek(b *testing.B) {
	dir := b.TempDir()
	writeWeek(open(dir), monday, 100)
	now := monday.Add(usage.Week)
	runtime.GC()
	baseline := heapMiB()
	stop := watchHeap()
	a := open(dir)
	var profiles map[string]usage.Profile
	var all, one time.Duration
	for b.Loop() {
		a.Maintain(now)
		profiles, _ = a.Profiles(b.Context(), now)
		began := time.Now()
		figures(b, a, monday, usage.Week, 30*time.Minute)
		all += time.Since(began)
		began = time.Now()
		figures(b, a, monday, usage.Week, 30*time.Minute, fmt.Sprintf("%025d", 7))
		one += time.Since(began)
	}
	b.ReportMetric(stop()-baseline, "peak-MiB")
	runtime.GC()
	b.ReportMetric(heapMiB()-baseline, "kept-MiB")
	b.ReportMetric(float64(a.figures.Bytes())/(1<<20), "disk-MiB")
	b.ReportMetric(all.Seconds()/float64(b.N), "s/query-of-all")
	b.ReportMetric(one.Seconds()/float64(b.N), "s/query-of-one")
	b.ReportMetric(0, "ns/op")
	if len(profiles) != 100 {
		b.Errorf("%d profiles", len(profiles))
	}
}
