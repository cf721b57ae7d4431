package pages

import (
	"net/http"
	"testing"

	"shoal/api/jobspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestFailedJobNeedsAttention(t *testing.T) {
	c := newShop(t, "shop")
	c.store.Put(scheduled(c.store.View().Service("report")))
	finish := func(result jobspec.State) {
		c.store.Put(&state.Job{ServiceID: "report", Last: jobspec.Status{State: result, Message: "exit code 3"}})
	}
	finish(jobspec.Failed)
	c.get("/").expect(http.StatusOK, `id="attention-/services/report"`, "Exit code 3.")
	for _, path := range []string{"/services?q=failed", "/services/report"} {
		c.get(path).expect(http.StatusOK, `<span class="badge bad">last run failed`).without(">idle<")
	}
	finish(jobspec.Succeeded)
	c.get("/").expect(http.StatusOK).without(`id="attention-/services/report"`)
}

func scheduled(job *state.Service) *state.Service {
	s := *job
	s.Job = &jobspec.Policy{Cron: []string{"0 3 * * *"}}
	return &s
}

func TestObjectsOnADownNodeAreUnavailable(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/volumes/v1").expect(http.StatusOK, `id="snapshot"`).without("unavailable")
	c.store.Put(statetest.Node("n1", statetest.Down, func(n *state.Node) { n.Description.Hostname = "h3" }))
	for _, path := range []string{"/", "/volumes?q=unavailable", "/volumes/v1", "/services/web", "/nodes/n1"} {
		c.get(path).expect(http.StatusOK, ">unavailable: h3 is down<").without(">ready<", `id="snapshot"`, "/tasks/t1/terminal")
	}
	c.get("/volumes/v1").expect(http.StatusOK, `title="Node h3 is down" disabled`)
	orphan := volume("v2", "orphan")
	orphan.Location.NodeID = "removed"
	c.store.Put(orphan)
	c.get("/volumes/v2").expect(http.StatusOK)
}
