//go:build docker

package service

import (
	"context"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// logTime is how long logs are followed, at most.
const logTime = 10 * time.Second

// BenchmarkServiceLogs follows a service of 100 tasks on five hosts that write
// lines of 100 bytes: what one client gets through one manager, what that
// manager's memory comes to, and what the five engines give the same client. In
// "live", they write as fast as they can, and take the CPU from whoever reads;
// in "written" they have written 2 MB each.
func BenchmarkServiceLogs(b *testing.B) {
	b.Run("live", func(b *testing.B) {
		harness.Compare(b, 5, 3, func(b *testing.B, s *harness.Site) { benchLogs(b, s, "100") })
	})
	b.Run("written", func(b *testing.B) {
		harness.Compare(b, 5, 3, func(b *testing.B, s *harness.Site) { benchLogs(b, s, "100", "20000") })
	})
}

// benchLogs measures the logs of `web talk args`.
func benchLogs(b *testing.B, s *harness.Site, args ...string) {
	b.Helper()
	via := s.Host(1)
	api := s.API[via]
	talk := harness.Spec("talk", 100, append([]string{"/bin/web", "talk"}, args...)...)
	talk.TaskTemplate.LogDriver = &swarm.Driver{Name: "json-file", Options: map[string]string{"max-size": "20m", "max-file": "2"}}
	harness.Create(b, api, talk)
	harness.Must(b, lab.WaitFor(b.Context(), 5*time.Minute, "100 tasks", func() (string, bool) {
		harness.Hold(b, 250*time.Millisecond)
		ids, err := s.Running(b, "talk", s.Hosts()...)
		return fmt.Sprint(len(ids), err), len(ids) == 100
	}))
	tail, most := "0", int64(math.MaxInt64)
	if len(args) > 1 {
		tail, most = "all", 100*20000*(8+100)
		harness.Hold(b, 5*time.Second) // until the engines have written it down
	}
	manager := via.Daemon()
	if s.Swarm {
		manager = via.Engine()
	}
	before := harness.MemoryOf(b, manager).Resident
	logs, err := api.ServiceLogs(b.Context(), "talk", container.LogsOptions{ShowStdout: true, Follow: true, Tail: tail})
	harness.Must(b, err)
	rate, peak := follow(b, manager, most, logs)
	alone, _ := follow(b, via.Engine(), most, engineLogs(b, s, tail)...)
	b.ReportMetric(rate, "MB/s")
	b.ReportMetric(alone, "MB/s-engines-alone")
	b.ReportMetric(rate/alone, "ratio")
	b.ReportMetric(before, "MiB-before")
	b.ReportMetric(peak, "MiB-peak")
}

// follow reads for a while or until it has so many bytes, and returns the rate in
// MB/s, and the most memory that a process had meanwhile, in MiB.
func follow(b *testing.B, p *lab.Process, most int64, streams ...io.ReadCloser) (rate, peak float64) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.Context(), harness.BenchTime(b, logTime))
	defer cancel()
	var total atomic.Int64
	var readers sync.WaitGroup
	start := time.Now()
	for _, stream := range streams {
		stop := context.AfterFunc(ctx, func() { stream.Close() })
		defer stop()
		readers.Go(func() {
			for buf := make([]byte, 256<<10); ; {
				n, err := stream.Read(buf)
				if total.Add(int64(n)) >= most {
					cancel()
				}
				if err != nil {
					return
				}
			}
		})
	}
	for tick := time.NewTicker(100 * time.Millisecond); ctx.Err() == nil; {
		select {
		case <-tick.C:
			peak = max(peak, harness.MemoryOf(b, p).Resident)
		case <-ctx.Done():
			tick.Stop()
		}
	}
	rate = float64(total.Load()) / 1e6 / time.Since(start).Seconds()
	readers.Wait()
	return rate, peak
}

// engineLogs follows the same containers, each through its own engine.
func engineLogs(b *testing.B, s *harness.Site, tail string) (streams []io.ReadCloser) {
	b.Helper()
	for _, h := range s.Hosts() {
		ids, err := s.Running(b, "talk", h)
		harness.Must(b, err)
		for _, id := range ids {
			logs, err := s.Engines[h].ContainerLogs(b.Context(), id, container.LogsOptions{ShowStdout: true, Follow: true, Tail: tail})
			harness.Must(b, err)
			streams = append(streams, logs)
		}
	}
	return streams
}
