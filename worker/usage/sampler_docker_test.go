//go:build docker

package usage

import (
	"context"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"

	"shoal/internal/id"
	"shoal/internal/test/tiertest"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

// startContainers runs idle containers on the local engine, and returns a sampler for them.
func startContainers(t testing.TB, n int) (*Sampler, []Container) {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	e, err := engine.New(engine.Config{})
	check(err)
	t.Cleanup(func() { check(e.Close()) })
	image := enginetest.Image(t)
	containers := make([]Container, n)
	for i := range containers {
		name := "usagetest." + id.New()
		created, err := e.Create(t.Context(), engine.Spec{
			Name: name, Config: &container.Config{Image: image, Cmd: []string{"serve"}}, HostConfig: &container.HostConfig{NetworkMode: "none"},
		})
		check(err)
		t.Cleanup(func() { check(e.Remove(context.WithoutCancel(t.Context()), created)) })
		check(e.Start(t.Context(), created))
		c, err := e.Inspect(t.Context(), created)
		check(err)
		containers[i] = Container{TaskID: name, ID: created, PID: c.PID}
	}
	s := New(Config{Engine: e, Root: "/", Log: slog.New(slog.DiscardHandler)})
	s.store.setRunning(containers, time.Now())
	return s, containers
}

func TestCgroupAgreesWithEngine(t *testing.T) {
	tiertest.FullOnly(t)
	s, containers := startContainers(t, 1)
	g, err := findCgroup("/", containers[0])
	if err != nil {
		t.Fatal(err)
	}
	var readings [3]engine.Stats
	for i := range readings { // the first engine call also gives the program time to start
		if readings[i], err = s.cfg.Engine.Stats(t.Context(), containers[0].ID); i == 1 {
			readings[i], err = g.read()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	before, got, after := readings[0], readings[1], readings[2]
	const slack = 1 << 20 // the kernel charges memory in batches per CPU
	if got.CPU <= 0 || got.CPU < before.CPU || got.CPU > after.CPU || got.Memory <= 0 || max(got.Memory-after.Memory, after.Memory-got.Memory) > slack {
		t.Errorf("cgroup has %+v; the engine had %+v before and %+v after", got, before, after)
	}
}

// cpuTime returns what this process, dockerd and containerd with its shims have used.
func cpuTime(b *testing.B) (own, daemons time.Duration) {
	var self syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &self); err != nil {
		b.Fatal(err)
	}
	processes, err := os.ReadDir("/proc")
	if err != nil {
		b.Fatal(err)
	}
	namespace, _ := os.Readlink("/proc/self/ns/pid")
	for _, p := range processes {
		if other, _ := os.Readlink("/proc/" + p.Name() + "/ns/pid"); other != namespace {
			continue // the engine of a lab host
		}
		stat, _ := os.ReadFile("/proc/" + p.Name() + "/stat") // not every entry is a live process
		if f := strings.Fields(string(stat)); len(f) > 14 && (f[1] == "(dockerd)" || strings.HasPrefix(f[1], "(containerd")) {
			for _, field := range f[13:15] { // utime and stime, in hundredths of a second (proc(5))
				ticks, _ := strconv.Atoi(field)
				daemons += time.Duration(ticks) * 10 * time.Millisecond
			}
		}
	}
	return time.Duration(self.Utime.Nano() + self.Stime.Nano()), daemons
}

// BenchmarkSampleHundred reports the share of a core that sampling 100 containers every
// 2 s takes. Rounds are paced, because the kernel's caches are cold in real use.
func BenchmarkSampleHundred(b *testing.B) {
	s, containers := startContainers(b, 100)
	share := func(round func()) (own, daemons float64) {
		const rounds = 5
		ownBefore, daemonsBefore := cpuTime(b)
		tick := time.NewTicker(period)
		defer tick.Stop()
		for range rounds {
			<-tick.C
			round()
		}
		ownAfter, daemonsAfter := cpuTime(b)
		return 100 * float64(ownAfter-ownBefore) / float64(rounds*period), 100 * float64(daemonsAfter-daemonsBefore) / float64(rounds*period)
	}
	for b.Loop() {
		own, idle := share(func() {
			if rest := s.readCgroups(containers); len(rest) > 0 {
				b.Fatalf("cannot read the cgroups of %d containers", len(rest))
			}
		})
		client, daemons := share(func() { s.readEngine(b.Context(), containers) })
		b.ReportMetric(own, "%core-cgroups")
		b.ReportMetric(client+daemons-idle, "%core-engine")
		if own > 2 {
			b.Errorf("sampling takes %.2f%% of a core, want at most 2%%", own)
		}
	}
}
