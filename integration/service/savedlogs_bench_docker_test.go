//go:build docker

package service

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/go-units"
	"github.com/prometheus/procfs"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// chattyLines of 100 bytes are 55 MB in the engine's files, which is about the most that it keeps.
const chattyLines = 320_000

// startChatty runs tasks on h2, and waits until they have written their logs.
func startChatty(b *testing.B, s *harness.Site, tasks int) {
	b.Helper()
	harness.Shoal(b, s.Host(1), strings.Fields(fmt.Sprintf("service create -q --no-resolve-image --name chatty --replicas %d "+
		"--constraint node.hostname==h2 --env TALK_RANDOM=1 --entrypoint /bin/web %s talk 100 %d", tasks, harness.Image, chattyLines))...)
	harness.WaitFor(b, "all lines", func() (string, bool) {
		harness.Hold(b, time.Second)
		last := harness.Shoal(b, s.Host(1), "logs", "--tail", "1", "chatty")
		return last, strings.Count(last, fmt.Sprintf("%010d", chattyLines-1)) == tasks
	})
}

func awaitNoContainer(b *testing.B, h *lab.Host) {
	b.Helper()
	harness.WaitFor(b, "the removal of the containers", func() (string, bool) {
		harness.Hold(b, 200*time.Millisecond)
		left := harness.EngineDocker(b, h, "ps", "-aq", "--filter", "name=chatty")
		return left, strings.TrimSpace(left) == ""
	})
}

func sentBytes(b *testing.B, h *lab.Host) float64 {
	b.Helper()
	daemon, err := procfs.NewProc(h.Daemon().PID())
	harness.Must(b, err)
	devices, err := daemon.NetDev()
	harness.Must(b, err)
	return float64(devices["eth0"].TxBytes)
}

// BenchmarkSavedLogSearch finds one line of each task in 220 MB of saved logs on another node.
func BenchmarkSavedLogSearch(b *testing.B) {
	const tasks = 7
	s := harness.FormSite(b, 2, 1)
	h2 := s.Host(2)
	startChatty(b, s, tasks)
	harness.Shoal(b, s.Host(1), "service", "rm", "chatty")
	awaitNoContainer(b, h2)
	harness.Must(b, h2.Daemon().Stop(b.Context())) // resets its peak
	harness.StartDaemon(b, h2)
	s.AwaitReady(b, s.Host(1), 2)
	harness.Hold(b, 3*time.Second)
	memory := harness.MemoryOf(b, h2.Daemon())
	sent := sentBytes(b, h2)
	for b.Loop() {
		if found := harness.Shoal(b, s.Host(1), "logs", "--grep", "0000004711 ", "chatty"); strings.Count(found, "\n") != tasks-1 {
			b.Fatalf("found:\n%s", found)
		}
	}
	b.ReportMetric((sentBytes(b, h2)-sent)/float64(b.N)/units.KB, "kB-sent")
	b.ReportMetric(harness.MemoryOf(b, h2.Daemon()).Peak-memory.Resident, "MiB-added")
}

// BenchmarkUpdateWithLargeLogs times an update that removes the containers of tasks with full logs, with and without saving.
func BenchmarkUpdateWithLargeLogs(b *testing.B) {
	s := harness.FormSite(b, 2, 1)
	h1, h2 := s.Host(1), s.Host(2)
	harness.Docker(b, h1, "swarm", "update", "--task-history-limit", "1")
	update := func(retention string) float64 {
		harness.Must(b, h2.Daemon().Stop(b.Context()))
		harness.Must(b, h2.StartDaemon(b.Context(), "--log-retention", retention))
		s.AwaitReady(b, h1, 2)
		startChatty(b, s, 4)
		began := time.Now()
		harness.Shoal(b, h1, "service", "update", "-q", "--no-resolve-image", "--update-monitor", "1ms", "--args", "talk 100 1", "chatty")
		took := time.Since(began)
		harness.Shoal(b, h1, "service", "rm", "chatty")
		awaitNoContainer(b, h2)
		return took.Seconds()
	}
	var saving, deleting []float64
	for range 3 {
		saving = append(saving, update("7d"))
		deleting = append(deleting, update("0"))
	}
	b.Logf("seconds with saving: %.2f; without: %.2f", saving, deleting)
	b.ReportMetric(harness.Median(saving)/harness.Median(deleting), "ratio")
}
