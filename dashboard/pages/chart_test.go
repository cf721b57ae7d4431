package pages

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"shoal/api/autoscale"
	"shoal/api/timeline"
	"shoal/api/usage"
	"shoal/internal/net/wire"
)

func TestChartTellsGapsFromZeros(t *testing.T) {
	c := newShop(t, "shop")
	busy := &usage.RequestFigures{Count: 120, Failures: 30, PerSecond: 2, P95: 250 * time.Millisecond}
	respond(c, "/shoal/v1/usage/figures", usage.Figures{
		Step: time.Minute, Services: []usage.ServiceFigures{{Requests: busy}}, Missing: []usage.MissingNode{{Name: "h3"}},
		Points: []usage.Point{{Time: time.Unix(0, 0), Requests: busy}, {Time: time.Unix(60, 0)}, {Time: time.Unix(120, 0), Requests: &usage.RequestFigures{}}},
	})
	c.respondWithHistory(
		timeline.Entry{At: time.Unix(10, 0), Kind: timeline.Deploy, Revision: 7},
		timeline.Entry{At: time.Unix(20, 0), End: time.Unix(50, 0), Kind: timeline.Problem, Severity: timeline.Critical, Service: "db"},
		timeline.Entry{At: time.Unix(30, 0), End: time.Unix(90, 0), Kind: timeline.Problem, Severity: timeline.Warning},
	)
	c.get("/stacks/shop/chart?period=week").expect(http.StatusOK, `"groups":["traffic"]`, "No data from 1 node: h3.",
		`[{"time":0,"requests":2,"errors":25,"latency":0.25},{"time":60},{"time":120,"requests":0,"errors":0}]`,
		`"marks":[{"time":10,"text":"#7"}],"bands":[{"start":20,"end":50}]`)
	c.get("/services/web/chart").expect(http.StatusOK, `"groups":["traffic","tasks"]`, `"#7"}],"bands":null`)
}

func (c *cluster) respondWithHistory(entries ...timeline.Entry) {
	c.setIntercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == timeline.Path {
			wire.WriteJSON(w, timeline.Timeline{Entries: entries})
		}
		return r.URL.Path == timeline.Path
	})
}

func TestTimelineAndRequestsLinkToTheirLogsAndStayText(t *testing.T) {
	const markup = "<img src=x>"
	c := newShop(t, "shop")
	at := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	const logs = "/stacks/shop/logs?%ssince=2026-03-01T02%%3A58%%3A00Z&amp;until=2026-03-01T03%%3A02%%3A00Z"
	c.respondWithHistory(
		timeline.Entry{At: at, Kind: timeline.Deploy, Stack: "shop", Revision: 7, Severity: timeline.Info, Text: markup, Details: []string{markup}},
		timeline.Entry{At: at, Kind: timeline.Kill, Stack: "shop", Severity: timeline.Warning},
	)
	for _, path := range []string{"/stacks/shop/timeline", "/timeline/entries"} {
		c.get(path).expect(http.StatusOK, "&lt;img", "/stacks/shop/history?revision=7", fmt.Sprintf(logs, "")).without(markup)
	}
	respond(c, "/shoal/v1/usage/requests", usage.RequestLog{Requests: []usage.LoggedRequest{{Time: at, ID: "a+b", Status: 502, Path: markup}}})
	c.get("/stacks/shop/request-log").expect(http.StatusOK, "&lt;img", fmt.Sprintf(logs, "search=a%2Bb&amp;")).without(markup)
}

func TestMarksAreAppliedRecentDecisions(t *testing.T) {
	got := scalingMarks([]autoscale.Decision{
		{At: time.Unix(40, 0), Action: autoscale.ActionAdvise, From: 4, To: 8},
		{At: time.Unix(30, 0), Action: autoscale.ActionLimited, From: 4, To: 4},
		{At: time.Unix(20, 0), Action: autoscale.ActionScale, From: 2, To: 4},
		{At: time.Unix(5, 0), Action: autoscale.ActionWake, From: 0, To: 2},
	}, time.Unix(10, 0))
	if want := []mark{{20, "2 → 4"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
