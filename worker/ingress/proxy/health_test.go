package proxy

import (
	"net/netip"
	"testing"
	"time"

	"shoal/api/ingress"
)

// unreachableTask has a multicast address, to which the kernel opens no TCP connection.
func unreachableTask(id string) Task {
	return Task{ID: id, Addr: netip.MustParseAddr("224.0.0.1"), Serving: true}
}

func TestHealthOfAnOutdatedTable(t *testing.T) {
	port := application(t, echo)
	up, refusing, gone := task("up"), deadTask("refusing"), unreachableTask("gone")
	local := unreachableTask("local")
	local.Local = true
	withdrawn := task("withdrawn")
	withdrawn.Serving = false
	for name, c := range map[string]struct {
		web, api                      []Task
		withoutSession, withoutDaemon int
	}{
		"all tasks respond":           {[]Task{up}, []Task{up}, 200, 200},
		"some tasks are gone":         {[]Task{gone, up}, []Task{up, gone}, 200, 200},
		"a task refuses":              {[]Task{refusing}, nil, 200, 200},
		"there are no tasks":          {nil, nil, 200, 200},
		"a service has moved":         {[]Task{up}, []Task{gone}, 200, 503},
		"a local task has crashed":    {[]Task{up}, []Task{local}, 200, 200},
		"no task responds":            {[]Task{gone}, []Task{local}, 503, 503},
		"only a withdrawn task would": {[]Task{gone, withdrawn}, nil, 503, 503},
	} {
		web, api := service("web", port, "web"), service("api", port, "api")
		web.Tasks = c.web
		api.Tasks = c.api
		p := start(t, table(web, api))
		check := func(hasSession bool, after time.Duration) int {
			p.Confirm(hasSession)
			p.probe(t.Context(), p.health.confirmedAt.Add(after))
			return call(p, "http://any"+ingress.HealthPath).Code
		}
		equal(t, name+", without a session", check(false, 0), c.withoutSession)
		equal(t, name+", without a daemon", check(true, 2*daemonTimeout), c.withoutDaemon)
		equal(t, name+", with a session", check(true, 0), 200)
	}
}

func TestNodeWithoutATaskUnderTheLocalPolicy(t *testing.T) {
	port := application(t, echo)
	elsewhere := task("elsewhere")
	elsewhere.Serving = false
	elsewhere.Excluded = true
	web := service("web", port, "web")
	web.Tasks = []Task{elsewhere}
	p := start(t, table(web))
	equal(t, "health without any task", call(p, "http://any"+ingress.HealthPath).Code, 503)
	equal(t, "response without internals", call(p, "http://web/").Body.String(), "Service Unavailable\n")
	equal(t, "isolated", p.Isolated(), false)
	equal(t, "routes with failures", len(p.Report().Services[web.ID].Routes), 0)
	ix := p.index.Load()
	now := time.Now()
	equal(t, "problems after one request", len(ix.exclusionProblems(now.Add(excludedRequestsGrace))), 0)
	now = now.Add(excludedRequestsGrace)
	ix.pools[web.ID].refuseExcluded(now)
	equal(t, "problems while requests keep arriving", len(ix.exclusionProblems(now)), 1)
	equal(t, "problems after they have stopped", len(ix.exclusionProblems(now.Add(excludedRequestsMemory+time.Second))), 0)
	api := service("api", port, "api")
	api.Tasks = []Task{task("up")}
	p.Set(table(web, api))
	equal(t, "health with the task of another service", call(p, "http://any"+ingress.HealthPath).Code, 200)
}
