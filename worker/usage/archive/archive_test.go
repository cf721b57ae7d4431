package archive

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/google/go-cmp/cmp"

	"shoal/api/usage"
)

var monday = time.Date(2026, 3, 9, 0, 0, 0, 0, time.UTC)

func open(dir string) *Archive {
	return New(Config{Dir: dir, HasRoom: func() bool { return true }, Log: slog.New(slog.DiscardHandler)})
}

func minute(at time.Time, serviceID string, requests, failures int) usage.RouteMinute {
	m := usage.RouteMinute{ServiceID: serviceID, Route: "a.test/x y", Time: at}
	for i := range requests {
		m.Observe(time.Duration(i)*time.Millisecond, i < failures, i == 0)
	}
	return m
}

func interval(at time.Time, memory int64) Interval {
	host := usage.HostSums{Samples: usage.OneSample(usage.Amount{NanoCPUs: 1e9, MemoryBytes: 1 << 30}), CPUs: 2, DiskUsedKiB: 1, DiskTotalKiB: 2}
	return Interval{Start: at, Host: host, Tasks: map[string][]usage.Amount{
		"web": {{NanoCPUs: 1e8, MemoryBytes: memory}, {NanoCPUs: 3e8, MemoryBytes: 1 << 20}}, "db": {{MemoryBytes: 1 << 30}},
	}}
}

func figures(t testing.TB, a *Archive, since time.Time, length, step time.Duration, serviceIDs ...string) usage.Archive {
	t.Helper()
	got, err := a.Figures(t.Context(), usage.Selection{
		Since: since, Until: since.Add(length), Step: step, ServiceIDs: serviceIDs, AllServices: len(serviceIDs) == 0,
	})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func requests(t *testing.T, a *Archive, q usage.LogQuery, serviceIDs ...string) usage.RequestLog {
	t.Helper()
	got, err := a.Requests(t.Context(), usage.Selection{Since: monday, Until: monday.Add(usage.Week), ServiceIDs: serviceIDs, Log: q})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestFiguresKeepTheirSumsAsTheyAge(t *testing.T) {
	dir := t.TempDir()
	a := open(dir)
	peakAt := monday.Add(13 * time.Minute)
	for at := monday; at.Before(monday.Add(time.Hour)); at = at.Add(usage.Resolution) {
		memory, failures := int64(2<<20), 0
		if at.Truncate(time.Minute).Equal(peakAt) {
			memory, failures = 500<<20, 10
		}
		a.AddInterval(interval(at, memory))
		a.AddBatch(usage.Batch{ID: at.String(), Minutes: []usage.RouteMinute{minute(at.Truncate(time.Minute), "web", 10, failures)}})
	}
	want := figures(t, a, monday, time.Hour, usage.CoarseStep, "web")
	web, route := want.Services["web"], want.Routes[0]
	if web.Count != 720 || web.Peak().MemoryBytes != 500<<20 || !web.PeakAt.Equal(peakAt) || len(want.Services) != 1 {
		t.Errorf("services: %+v", want.Services)
	}
	failing := []usage.FailurePeriod{{Since: peakAt, Until: peakAt.Add(time.Minute), Requests: 60, Failures: 60}}
	if route.Route != "a.test/x y" || route.Count != 3600 || route.Held != 360 || !cmp.Equal(route.Failing, failing) {
		t.Errorf("route: %+v", route)
	}

	sizes := []int64{a.figures.Bytes()}
	for hour := 1; hour <= keptHours; hour++ {
		now := monday.Add(time.Duration(hour) * time.Hour)
		a = open(dir)
		a.Maintain(now)
		a.AddInterval(Interval{Start: now})
		if hour == usage.FineHours+2 {
			start := peakAt.Truncate(usage.CoarseStep)
			web.PeakAt = start
			want.Services["web"] = web
			want.Routes[0].Failing = []usage.FailurePeriod{{Since: start, Until: start.Add(usage.CoarseStep), Requests: 600, Failures: 60}}
		}
		if hour == 1 || hour == usage.FineHours+2 {
			sizes = append(sizes, a.figures.Bytes())
		}
		if diff := cmp.Diff(want, figures(t, a, monday, time.Hour, usage.CoarseStep, "web")); diff != "" {
			t.Fatalf("after %d hours (-want +got):\n%s", hour, diff)
		}
	}
	if sizes[1] > sizes[0]/4 || sizes[2] > sizes[1]/3 {
		t.Errorf("the hour took %d bytes as it aged", sizes)
	}
	a.Maintain(monday.Add(time.Duration(keptHours+1) * time.Hour))
	if got := figures(t, a, monday, time.Hour, time.Hour); len(got.Services) > 0 {
		t.Errorf("after a week: %+v", got)
	}
}

func TestFewFailuresAreNoPeriod(t *testing.T) {
	a := open(t.TempDir())
	var b usage.Batch
	for i, failures := range []int{1, 5, 100, 4, 0, 5} {
		b.Minutes = append(b.Minutes, minute(monday.Add(time.Duration(58+i)*time.Minute), "web", 100, failures))
	}
	a.AddBatch(b)
	want := []usage.FailurePeriod{
		{Since: monday.Add(59 * time.Minute), Until: monday.Add(61 * time.Minute), Requests: 200, Failures: 105},
		{Since: monday.Add(63 * time.Minute), Until: monday.Add(64 * time.Minute), Requests: 100, Failures: 5},
	}
	if diff := cmp.Diff(want, figures(t, a, monday, 2*time.Hour, time.Hour).Routes[0].Failing); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestScatteredErrorsDoNotHideAnOutage(t *testing.T) {
	a := open(t.TempDir())
	b := usage.Batch{Minutes: []usage.RouteMinute{minute(monday, "web", 50, 50)}}
	for i := range 2 * maxPeriods {
		b.Minutes = append(b.Minutes, minute(monday.Add(time.Duration(2+2*i)*time.Minute), "web", 1, 1))
	}
	a.AddBatch(b)
	if got := figures(t, a, monday, 24*time.Hour, time.Hour).Routes[0].Failing; len(got) != maxPeriods || got[0].Failures != 50 {
		t.Errorf("%d periods, from %+v", len(got), got[0])
	}
}

func TestRepeatedBatchIsStoredOnce(t *testing.T) {
	dir := t.TempDir()
	b := usage.Batch{
		ID: "one", Repeated: true, Minutes: []usage.RouteMinute{minute(monday, "web", 3, 1), minute(monday.Add(time.Hour), "web", 4, 0)},
		Requests: []usage.LoggedRequest{{Time: monday, ServiceID: "web"}},
	}
	for range 2 {
		a := open(dir)
		a.AddBatch(b)
		a.Maintain(monday.Add(3 * time.Hour))
		count := figures(t, a, monday, 2*time.Hour, time.Hour).Routes[0].Count
		if logged := requests(t, a, usage.LogQuery{}, "web").Requests; count != 7 || len(logged) != 1 {
			t.Errorf("%d requests, and logged: %+v", count, logged)
		}
	}
}

func TestLossesAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(monday.Add(time.Minute)))
		dir := t.TempDir()
		a := open(dir)
		a.Maintain(monday)
		expect := func(samples int64, warning string) {
			t.Helper()
			got := figures(t, a, monday, time.Hour, time.Hour)
			if got.Steps[0].Host.Count != samples || strings.Join(got.Warnings, "") != warning {
				t.Errorf("got %+v, want %d samples and %q", got, samples, warning)
			}
		}
		a.AddInterval(interval(monday, 1))
		expect(1, "")
		a.cfg.HasRoom = func() bool { return false }
		a.AddInterval(interval(monday, 1))
		expect(1, "nothing is being recorded: the disk is nearly full")
		a.cfg.HasRoom = func() bool { return true }
		a.AddInterval(interval(monday, 1))
		const gap = "figures and requests from before 2026-03-09T00:01:00Z may be missing, because the disk was nearly full or could not be written"
		expect(2, gap)
		a = open(dir)
		a.Maintain(monday)
		expect(2, gap)
		if later := figures(t, a, monday.Add(time.Hour), time.Hour, time.Hour); len(later.Warnings) > 0 {
			t.Errorf("after the gap: %q", later.Warnings)
		}
		if err := os.Truncate(filepath.Join(dir, "figures/2026-03-09T00"), a.figures.Bytes()-5); err != nil {
			t.Fatal(err)
		}
		expect(1, gap+"a file of this range is damaged; showing what can be read")
	})
}

func TestInvalidStepsAreRefused(t *testing.T) {
	for _, s := range []usage.Selection{{}, {Step: time.Minute, Until: monday}, {Step: time.Minute, Since: monday.Add(time.Hour), Until: monday}} {
		if _, err := open(t.TempDir()).Figures(t.Context(), s); !errdefs.IsInvalidArgument(err) {
			t.Errorf("%+v: %v", s, err)
		}
	}
}

func TestRequestLog(t *testing.T) {
	a := open(t.TempDir())
	quiet := usage.LoggedRequest{Time: monday.Add(time.Minute), ID: "7", ServiceID: "quiet", Host: "a.b.test", Route: "*.b.test/x", Status: 200}
	var b usage.Batch
	for i := range 3000 {
		at := monday.Add(time.Duration(i) * 2 * time.Second)
		b.Requests = append(b.Requests, usage.LoggedRequest{Time: at, ID: fmt.Sprint(i), ServiceID: "noisy", Status: 502, Omitted: 1})
	}
	b.Requests = append(b.Requests, quiet)
	a.AddBatch(b)
	log := requests(t, a, usage.LogQuery{Status: "5xx"}, "noisy", "quiet")
	if len(log.Requests) != usage.MaxLogEntries || log.Requests[0].ID != "2000" || !log.Truncated || !log.KeptSince.Equal(monday) {
		t.Errorf("%d requests from %+v, truncated: %v", len(log.Requests), log.Requests[0], log.Truncated)
	}
	for q, want := range map[*usage.LogQuery]int{
		{ID: "7"}: 2, {ID: "7", Status: "502"}: 1, {Host: "a.b.test"}: 1, {Host: "*.b.test"}: 1, {Host: "b.test"}: 0, {Status: "4xx"}: 0,
	} {
		if got := requests(t, a, *q, "noisy", "quiet").Requests; len(got) != want {
			t.Errorf("%+v: %d requests, want %d", *q, len(got), want)
		}
	}
	if got := requests(t, a, usage.LogQuery{}).Requests; len(got) > 0 {
		t.Errorf("a caller without services got %d requests", len(got))
	}

	a.thinningBytes = 1
	a.Maintain(monday.Add(2 * time.Hour))
	var total int64
	thinned := requests(t, a, usage.LogQuery{}, "noisy").Requests
	for _, r := range thinned {
		total += 1 + r.Omitted
	}
	if len(thinned) != 2*thinnedRequests || total != 6000 {
		t.Errorf("%d thinned entries stand for %d requests", len(thinned), total)
	}
	if diff := cmp.Diff([]usage.LoggedRequest{quiet}, requests(t, a, usage.LogQuery{}, "quiet").Requests); diff != "" {
		t.Errorf("the quiet service (-want +got):\n%s", diff)
	}
}
