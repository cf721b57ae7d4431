package pages

import (
	"net/http"
	"testing"

	"shoal/api/jobspec"
	"shoal/raftstore/state"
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
