package pages

import (
	"net/http"
	"testing"

	"shoal/api"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestServiceIsRedOnlyWithAListedProblem(t *testing.T) {
	c := newShop(t, "shop")
	c.store.Put(statetest.Service("db", 1, statetest.InStack("shop")))
	c.store.Put(statetest.Task("waiting", "db", 1, "", statetest.Observed(taskstate.Pending)))
	c.get("/").expect(http.StatusOK, "<strong>1</strong> of 3 running", "No problems.").without("badge bad")
	c.get("/services/db").expect(http.StatusOK, `"badge busy">converging`, `hx-get="/why/db"`)

	c.setProblems(api.Problem{
		ID: "service/db", Severity: notify.Critical, Object: api.ProblemObject{Type: api.ObjectService, ID: "db", Name: "db"}, Stack: "shop",
		State: "down", Summary: "service db is down", Cause: hostile, Fix: hostile,
	})
	c.get("/").expect(http.StatusOK, `"badge bad">1 failing`, `<a href="/services/db">Service db is down.</a>`).without("<xss", "No problems.")
	for _, path := range []string{"/services?q=down", "/services/db", "/releases/shop"} {
		c.get(path).expect(http.StatusOK, `"badge bad">down`)
	}
	c.get("/services/web").expect(http.StatusOK).without("is down")
}

func TestUnknownProblemsAreNotCalledNone(t *testing.T) {
	c := newShop(t, "shop")
	c.setIntercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == api.ProblemsPath {
			http.NotFound(w, r)
		}
		return r.URL.Path == api.ProblemsPath
	})
	c.get("/").expect(http.StatusOK, "The list of problems is unavailable").without("No problems.")
}

func TestTaskPageHasItsLogs(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/tasks/t2").expect(http.StatusOK, `data-src="/stream/logs/web/t2"`).without("/terminal")
	c.get("/tasks/reaped").expect(http.StatusOK, "panic: shop").without("/stream/")
	c.get("/tasks/unknown").expect(http.StatusNotFound)
}

func TestDialogsShowTheirEffects(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/services/web").expect(http.StatusOK, `hx-get="/services/web/diff?from=2&amp;to=1"`)
	c.store.Put(statetest.Node("n3"))
	c.get("/nodes/n1/drain-effects").expect(http.StatusOK, "All tasks can run on other nodes")
	task := *c.store.View().Task("t1")
	task.Volumes = []state.TaskVolume{{VolumeID: "v1", LocationID: "v1"}}
	c.store.Put(&task)
	c.get("/nodes/n1/drain-effects").expect(http.StatusOK, "<strong>web</strong> will stop until the node is activated")
}

func TestNodePageShowsTheHost(t *testing.T) {
	c := newShop(t, "shop")
	host := &usage.Host{MemoryTotal: 4 << 30, MemoryAvailable: 1 << 30, Disks: []usage.Disk{{Path: "/var", Total: 10 << 30, Free: 1 << 30}}}
	respond(c, "/shoal/v1/usage/nodes", []usage.NodeUsage{{Host: host}})
	c.get("/nodes/n1/host").expect(http.StatusOK, "3 GiB of 4 GiB", "Disk /var", "90%")
}

func TestDefinitionHidesSecrets(t *testing.T) {
	c := newShop(t, "shop")
	spec := stackspec.Spec{Services: []api.ServiceSpec{{ServiceSpec: c.store.View().Service("web").Spec}}}
	respond(c, "/shoal/v1/stacks/shop/revisions", []stackspec.Revision{{Number: 1, Current: true, Spec: spec}})
	c.get("/stacks/shop/definition").expect(http.StatusOK, "  web:", "NOTE: (hidden)", "DB_PASSWORD: (hidden)").
		without("password-of-", "sensitive-value")
	c.pages = New(Config{}) // as a program without a Composer shows it
	c.get("/stacks/shop/definition").expect(http.StatusOK, "service web", "NOTE=(hidden)", "DB_PASSWORD=").
		without("password-of-", "sensitive-value")
}
