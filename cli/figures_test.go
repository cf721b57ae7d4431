package cli

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/api/usage"
)

func TestTablesSince(t *testing.T) {
	night := time.Date(2020, 3, 10, 3, 12, 0, 0, time.Local)
	requests := usage.RequestFigures{Count: 400, Failures: 34, Held: 30, P50: time.Millisecond, P95: 20 * time.Millisecond, P99: 40123 * time.Millisecond}
	used := usage.Amount{NanoCPUs: 5e8, MemoryBytes: 64 << 20}
	peak := usage.Amount{NanoCPUs: 2e9, MemoryBytes: 128 << 20}
	f := newCluster(t)
	respondWith(f, map[string]any{"/usage/figures": usage.Figures{
		Points:   []usage.Point{{}, {Time: night, Tasks: &usage.TaskFigures{}}},
		Services: []usage.ServiceFigures{{Name: "new"}, {Name: "web", Mean: &used, Peak: &peak, PeakAt: night, Limit: peak, Requests: &requests}},
		Nodes: []usage.NodeFigures{{Name: "h2"}, {
			Name: "h1", Tasks: &usage.TaskFigures{Replicas: 1.5, Mean: used}, Host: &usage.HostFigures{Mean: used, Peak: peak, Capacity: peak, DiskUsed: 1, DiskTotal: 4},
		}},
		Routes: []usage.RouteFigures{{Route: "b.test", Service: "web"}, {
			Route: "a.test/\x1b[2Jx", Service: "web", Removed: true, Requests: requests,
			Failing: []usage.FailurePeriod{{Since: night, Until: night.Add(2 * time.Minute), Requests: 40, Failures: 34}},
		}},
		Missing: []usage.MissingNode{{Name: "h2", Error: "node is down"}},
	}})
	const notes = "no figures from h2: node is down\nThere are no figures from before 2020-03-10T03:12."
	expectTable(t, f, "service top --since 2020-03-09", `NAME CPU/TASK PEAK MEMORY/TASK PEAK PEAK AT LIMIT REQUESTS FAILED P95
		new - - - - - - - - -
		web 0.50 2.00 64MiB 128MiB 2020-03-10T03:12 128MiB 400 34 (8.5%) 20ms`, notes)
	expectTable(t, f, "node top --since 2020-03-09", `NODE TASKS CPU MEMORY HOST CPU PEAK HOST MEMORY PEAK DISK PEAK
		h2 unknown unknown unknown unknown unknown unknown unknown unknown
		h1 1.5 0.50 64MiB 0.50 (25%) 2.00 (100%) 64MiB (50%) 128MiB (100%) 1B (25%)`, notes)
	expectTable(t, f, "route ls --since 2020-03-09 --filter host=a.test", `ROUTE SERVICE REQUESTS FAILED HELD P50 P95 P99
		a.test/x web (route removed) 400 34 (8.5%) 30 1ms 20ms 40.1s

		FAILING SINCE UNTIL LENGTH ROUTE SERVICE FAILED
		2020-03-10T03:12 2020-03-10T03:14 2m a.test/x web (route removed) 34 (85%)`, notes)
}

func TestRouteLogs(t *testing.T) {
	log := usage.RequestLog{Truncated: true, Requests: []usage.LoggedRequest{{
		Time: time.Date(2020, 3, 10, 3, 12, 5, 0, time.Local), ID: "abc", Status: 503, Latency: time.Minute, Service: "web", Node: "h1",
		Method: "GET", Host: "a\x1b]0;title\x07.test", Path: "/x\ny", Reason: "no task was ready", Omitted: 7,
	}}}
	f := newCluster(t)
	respondWith(f, map[string]any{"/usage/requests": &log})
	expectTable(t, f, "route logs --since 1d --status 5xx a.test", `TIME ID STATUS LATENCY SERVICE PROXY METHOD HOST/PATH NOTE
		2020-03-10T03:12:05 abc 503 1m0s web h1 GET a.test/xy no task was ready (7 more left out)`,
		`7 more were left out, because proxies limit the rate of this log. 'shoal route ls --since' counts all.
		These are the newest. For earlier ones, add --until 2020-03-10T03:12:06`)
	log.Missing = []usage.MissingNode{{Name: "h2", Error: "node is down"}}
	f.expectOnce(t, "route logs", 1, "no requests from h2: node is down")
	f.expectOnce(t, "route logs --since 1h --until 2h", 125, "until must be later than since")
}

func TestFiguresOfAnOlderCluster(t *testing.T) {
	f := newCluster(t)
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		isUnknown := strings.HasPrefix(path, "/shoal/v1/usage/")
		if isUnknown {
			http.NotFound(w, r) // as the router of a daemon responds
		}
		return isUnknown
	}
	const advice = "older than this client, upgrade or restart it"
	f.expectOnce(t, "route logs", 1, advice)
	f.expectOnce(t, "service top --since 1d web", 1, advice)
}
