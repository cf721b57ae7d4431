package inprocess

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"

	types "shoal/api"
	"shoal/integration/harness"
)

// After a power cut the hosts come back one by one, the one with the database
// last: what depends on it waits, and says so.
func TestServicesStartInOrderAfterAPowerCut(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 2)
	via := c.machines[0]
	db := harness.Pinned("db", "h3")
	db.TaskTemplate.ContainerSpec.Healthcheck = &container.HealthConfig{Test: []string{"CMD", "ok"}, Interval: time.Second}
	via.post("/services/create", harness.Pinned("web", "h2", types.Dependency{Service: "db", Condition: types.Healthy}))
	via.awaitWhy("web", func(w types.Why) bool {
		return strings.Contains(w.Cause, "waiting for service db, which does not exist")
	})
	via.post("/services/create", db)
	old := map[string]string{}
	for _, name := range []string{"db", "web"} {
		old[name] = c.converged(via, name, 1)[0].ID
	}

	for _, m := range c.machines {
		m.stop()
		m.engine.Down(true)
	}
	for _, m := range c.machines[:2] {
		m.engine.Down(false)
		m.start()
	}
	via.awaitWhy("web", func(w types.Why) bool { return strings.Contains(w.Cause, "waiting for service db to be healthy") })
	c.machines[2].engine.Down(false)
	c.machines[2].start()
	var web, base time.Time
	harness.WaitFor(t, "both to run again", func() (string, bool) {
		web, _ = harness.RunsSince(t, via.api, "web", old["web"])
		base, _ = harness.RunsSince(t, via.api, "db", old["db"])
		return fmt.Sprintf("web since %v, db since %v", web, base), !web.IsZero() && !base.IsZero()
	})
	if !base.Before(web) {
		t.Errorf("web runs since %v, db since %v", web, base)
	}
}
