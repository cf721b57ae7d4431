package ingress

import (
	"fmt"
	"testing"
	"time"

	"shoal/api/usage"
	"shoal/worker/ingress/proxy"
)

func TestRequestCounts(t *testing.T) {
	var c requestCounts
	var one usage.Counts
	one.Observe(3*time.Millisecond, false)
	now, tasks := time.Now(), []proxy.Task{{Revision: 1}, {Revision: 2}}
	expect := func(last []usage.Requests, after time.Duration, want string) {
		t.Helper()
		got := map[uint64]string{}
		for _, r := range c.report(last, now.Add(after)) {
			got[r.Revision] = fmt.Sprint(r.Total.Requests, r.Recent.Requests, r.InFlight)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
	c.setServices([]proxy.Service{{ID: "web", Tasks: tasks}, {ID: "unused"}})
	r := usage.Requests{ServiceID: "web", Revision: 1, InFlight: 1, Total: one, Recent: one}
	last := []usage.Requests{r, r, {ServiceID: "web", Revision: 2, Total: one}}
	c.add(last, now)
	expect(last, 0, "map[1:2 2 2 2:1 0 0]")
	expect(nil, time.Hour, "map[1:2 0 0 2:1 0 0]")
	c.setServices([]proxy.Service{{ID: "web", Tasks: tasks[1:]}})
	expect(nil, 0, "map[2:1 0 0]")
	expect(nil, time.Hour, "map[]")
	if got := latencyBuckets(c.total("web")); got[0.002] != 0 || got[0.004] != 3 {
		t.Errorf("the metric must keep all three requests: %v", got)
	}
}

func TestHangingRequestsOfAllProcessesAreReported(t *testing.T) {
	var c requestCounts
	c.setServices([]proxy.Service{{ID: "web", Tasks: []proxy.Task{{Revision: 1}}}})
	hanging := usage.Requests{ServiceID: "web", Revision: 1, Total: usage.Counts{Trial: usage.Trial{Started: 1}}, Open: usage.Ages{}.With(time.Hour)}
	olderProcess := usage.Requests{ServiceID: "web", Revision: 1, Total: usage.Counts{Requests: 5}}
	last := []usage.Requests{hanging, hanging, olderProcess}
	c.add(last, time.Now())
	if got := c.report(last, time.Now())[0]; got.Total.Trial.Started != 2 || got.Open.Older(time.Minute) != 2 || got.Open.Older(2*time.Hour) != 0 {
		t.Errorf("got %+v", got)
	}
}
