package usage

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/google/go-cmp/cmp"

	"shoal/api/usage"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

// node runs a sampler on a fake engine, in virtual time.
type node struct {
	*Sampler
	fake *enginetest.Fake
	stop func()

	mu      sync.Mutex
	running []Container
	lists   int
}

func startNode(t *testing.T, root string) *node { return startNodeIn(t, root, "") }

func startNodeIn(t *testing.T, root, dir string) *node {
	n := &node{fake: enginetest.NewFake("web")}
	n.Sampler = New(Config{Engine: n.fake, Root: root, Dir: dir, Log: slog.New(slog.DiscardHandler), Running: func() []Container {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.lists++
		return n.running
	}})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = n.Run(ctx) })
	n.stop = func() { cancel(); running.Wait() }
	t.Cleanup(n.stop)
	synctest.Wait()
	return n
}

func (n *node) set(containers ...Container) {
	n.mu.Lock()
	n.running = containers
	n.mu.Unlock()
	n.Wake()
}

func (n *node) start(t *testing.T, task string, nanoCPUs, memory int64) Container {
	t.Helper()
	id, err := n.fake.Create(t.Context(), engine.Spec{Name: task, Config: &container.Config{Image: "web"}, HostConfig: &container.HostConfig{}})
	if err == nil {
		err = n.fake.Start(t.Context(), id)
	}
	if err != nil {
		t.Fatal(err)
	}
	n.fake.SetUsage(id, nanoCPUs, memory)
	return Container{TaskID: task, ServiceID: "web", Slot: 1, ID: id, PID: 42}
}

func (n *node) expect(t *testing.T, after time.Duration, want ...usage.Task) {
	t.Helper()
	advance(after)
	if diff := cmp.Diff(want, n.Report().Tasks); diff != "" {
		t.Errorf("report (-want +got):\n%s", diff)
	}
}

func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestReportFollowsTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, "")
		c := n.start(t, "a", 3e8, 1<<20)
		n.set(c)
		n.expect(t, time.Second) // one reading gives no rate
		n.expect(t, time.Second, usage.Task{ID: "a", NanoCPUs: 3e8, Memory: 1 << 20})
		advance(10 * time.Second)
		n.fake.SetUsage(c.ID, 9e8, 2<<20)
		n.expect(t, 2*time.Second, usage.Task{ID: "a", NanoCPUs: 5e8, Memory: 2 << 20})
		n.expect(t, 4*time.Second, usage.Task{ID: "a", NanoCPUs: 9e8, Memory: 2 << 20})
		n.fake.Fail("Stats", -1, errdefs.ErrUnavailable)
		n.expect(t, maxAge+time.Second) // missing, not zero or stale
	})
}

func TestIdleNodeIsNotPolled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, "")
		advance(time.Hour)
		if n.lists != 1 {
			t.Errorf("containers were listed %d times, want once", n.lists)
		}
	})
}

func TestEngineIsOnlyTheFallback(t *testing.T) {
	root := t.TempDir()
	writeTree(t, root, v2Files("/docker/"+containerID))
	writeTree(t, root, map[string]string{"proc/7/cgroup": "0::/docker/" + containerID + "\n"})
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, root)
		n.set(Container{TaskID: "a", ID: containerID, PID: 7}, n.start(t, "b", 1e9, 8))
		n.expect(t, time.Minute, usage.Task{ID: "a", Memory: 4000}, usage.Task{ID: "b", NanoCPUs: 1e9, Memory: 8})
		if got, want := n.fake.Calls("Stats"), 1+int(time.Minute/enginePeriod); got != want {
			t.Errorf("%d engine calls, want %d", got, want)
		}
		n.fake.Delay("Stats", time.Hour)
		n.expect(t, time.Minute, usage.Task{ID: "a", Memory: 4000})
	})
}

func TestHistoryKeepsAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, "")
		n.set(n.start(t, "a", 123_400_000, 1<<20))
		advance(90 * time.Minute)
		now := time.Now()
		n.set()
		want := usage.Profile{MilliCPUs: map[int64]int{130: maxPoints}, PeakMemory: 1 << 20, Observed: time.Hour}
		if diff := cmp.Diff(want, n.profiles(now)["web"]); diff != "" {
			t.Errorf("profile (-want +got):\n%s", diff)
		}
		n.expect(t, 30*time.Minute)
		history := n.store.history("web", time.Now())
		if len(history) != 1 || len(history[0].Samples) != maxPoints/2 {
			t.Fatalf("history of an ended task: %+v", history)
		}
		if got, want := history[0].Samples[maxPoints/2-1], (usage.Sample{Time: now.UTC(), NanoCPUs: 123_400_000, MemoryBytes: 1 << 20}); got != want {
			t.Errorf("last sample %+v, want %+v", got, want)
		}
		if got := n.store.history("other", time.Now()); got != nil {
			t.Errorf("history of another service: %+v", got)
		}
		if got := n.store.history("", now.Add(time.Hour)); got != nil {
			t.Errorf("history after an hour: %+v", got)
		}
	})
}

func TestMemoryIsBounded(t *testing.T) {
	s, now := store{series: map[string]*series{}}, time.Now()
	for i := range 2 * maxEnded {
		id := fmt.Sprint(i)
		s.setRunning([]Container{{TaskID: "steady"}, {TaskID: id}}, now)
		for range 2 {
			now = now.Add(time.Second)
			s.record(Container{TaskID: id}, reading{at: now})
			s.record(Container{TaskID: "steady"}, reading{at: now})
		}
	}
	if len(s.series) != maxEnded+2 || s.series["0"] != nil {
		t.Errorf("%d series, want the last %d", len(s.series), maxEnded+2)
	}
	if steady := s.series["steady"]; cap(steady.points)*12+cap(steady.recent)*40 > 7<<10 {
		t.Errorf("a series holds %d points and %d readings", cap(steady.points), cap(steady.recent))
	}
}

func TestCounterResetIsNotNegativeUsage(t *testing.T) {
	var s series
	now := time.Now()
	for _, cpu := range []time.Duration{10, 11, 0, 1} {
		now = now.Add(period)
		s.add(reading{engine.Stats{CPU: cpu * time.Second}, now})
	}
	if cpu, _, ok := s.current(now); !ok || cpu != 5e8 || s.points[len(s.points)-1].cpus != 0.5 {
		t.Errorf("usage %d, %v, points %+v; want half a CPU", cpu, ok, s.points)
	}
}
