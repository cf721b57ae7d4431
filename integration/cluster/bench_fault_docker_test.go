//go:build docker

package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// faultRounds is how often a fault is repeated: on Docker Swarm, which takes ten
// times as long, less often.
func faultRounds(s *harness.Site) int {
	if s.Swarm {
		return 3
	}
	return 20
}

// BenchmarkLeaderCut cuts the leader off while clients write through the
// others.
func BenchmarkLeaderCut(b *testing.B) {
	harness.Compare(b, 3, 3, func(b *testing.B, s *harness.Site) {
		writeGaps(b, s, func(h *lab.Host) error { return h.Cut() }, func(h *lab.Host) error { return h.Heal() })
	})
}

// BenchmarkLeaderKill kills the leader while clients write through the others.
func BenchmarkLeaderKill(b *testing.B) {
	harness.Compare(b, 3, 3, func(b *testing.B, s *harness.Site) {
		writeGaps(b, s, func(h *lab.Host) error {
			if s.Swarm {
				return h.Engine().Kill9()
			}
			return h.Daemon().Kill9()
		}, func(h *lab.Host) error {
			if s.Swarm {
				return h.StartEngine(b.Context())
			}
			harness.StartDaemon(b, h)
			return nil
		})
	})
}

// writeGaps reports the longest time without an acknowledgement of each round,
// and what the clients had to suffer.
func writeGaps(b *testing.B, s *harness.Site, harm, heal func(*lab.Host) error) {
	b.Helper()
	var gaps []time.Duration
	failed, lost, doubled, acked := 0, 0, 0, 0
	for round := range faultRounds(s) {
		leader := s.Leader(b, s.Host(1))
		survivors := harness.Others(s.Hosts(), leader)
		var apis []*client.Client
		for _, h := range survivors {
			apis = append(apis, s.API[h], s.API[h])
		}
		w := harness.StartWriters(b.Context(), fmt.Sprint("r", round), apis...)
		harness.Must(b, w.Await(b.Context(), 30))
		harness.Must(b, harm(leader))
		harness.Must(b, w.Await(b.Context(), 30))
		gaps = append(gaps, w.Stop())
		harness.Must(b, heal(leader))
		s.AwaitReady(b, survivors[0], len(s.Hosts()))
		l, d, err := w.Check(b.Context(), s.API[survivors[0]])
		harness.Must(b, err)
		for _, err := range w.Failed {
			b.Logf("round %d: %v", round, err)
		}
		failed, lost, doubled, acked = failed+len(w.Failed), lost+l, doubled+d, acked+len(w.Acked)
	}
	b.Logf("%d rounds, %d acknowledged writes, gaps %v", faultRounds(s), acked, gaps)
	b.ReportMetric(harness.Milliseconds(harness.Median(gaps)), "p50-ms")
	b.ReportMetric(harness.Milliseconds(slices.Max(gaps)), "max-ms")
	b.ReportMetric(float64(failed), "failed")
	b.ReportMetric(float64(lost), "lost")
	b.ReportMetric(float64(doubled), "doubled")
}

// BenchmarkWorkerCut takes the time from the moment a worker is cut off until
// its tasks run elsewhere.
func BenchmarkWorkerCut(b *testing.B) {
	harness.Compare(b, 5, 3, func(b *testing.B, s *harness.Site) {
		via, gone := s.Host(1), s.Host(5)
		harness.Create(b, s.API[via], harness.Spec("web", replicas, "/bin/sleep", "1000000"))
		s.Converged(b, via, "web", replicas)
		var times []time.Duration
		for range 3 {
			id := s.NodeID(b, gone)
			start := time.Now()
			harness.Must(b, gone.Cut())
			harness.WaitFor(b, "the tasks to run elsewhere", func() (string, bool) {
				tasks, err := harness.TasksOf(b, s.API[via], "web")
				running := 0
				for _, task := range tasks {
					if task.Status.State == swarm.TaskStateRunning && task.NodeID != id {
						running++
					}
				}
				return fmt.Sprint(running, err), running == replicas
			})
			times = append(times, time.Since(start))
			harness.Must(b, gone.Heal())
			s.AwaitReady(b, via, 5)
			s.Converged(b, via, "web", replicas)
			// Tasks do not move back by themselves: start as at first.
			harness.Must(b, s.API[via].ServiceRemove(b.Context(), "web"))
			s.AwaitEmpty(b, "web")
			harness.Create(b, s.API[via], harness.Spec("web", replicas, "/bin/sleep", "1000000"))
			s.Converged(b, via, "web", replicas)
		}
		b.ReportMetric(harness.Median(times).Seconds(), "p50-s")
		b.ReportMetric(slices.Max(times).Seconds(), "max-s")
	})
}
