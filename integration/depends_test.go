package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	types "shoal/api"
	"shoal/api/stackspec"
	"shoal/manager/api"
)

// pinned is a service with one task, on one host, that is restarted at once and
// depends on others.
func pinned(name, host string, on ...types.Dependency) stackspec.Service {
	s := spec(name, 1)
	s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==" + host}}
	s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Delay: new(time.Duration)}
	return stackspec.Service{ServiceSpec: s, Settings: types.Settings{DependsOn: on}}
}

// runsSince is when the newest task of a service came to run; zero: it does not,
// or it is the given one.
func runsSince(t testing.TB, api *client.Client, service, before string) (at time.Time, id string) {
	t.Helper()
	tasks, err := tasksOf(t, api, service)
	if err != nil {
		return time.Time{}, err.Error()
	}
	for _, task := range tasks {
		if task.ID != before && task.Status.State == swarm.TaskStateRunning {
			return task.Status.Timestamp, task.ID
		}
	}
	return time.Time{}, ""
}

// After a power cut the hosts come back one by one, the one with the database
// last: what depends on it waits, and says so.
func TestServicesStartInOrderAfterAPowerCut(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 2)
	via := c.machines[0]
	db := pinned("db", "h3")
	db.TaskTemplate.ContainerSpec.Healthcheck = &container.HealthConfig{Test: []string{"CMD", "ok"}, Interval: time.Second}
	via.post("/services/create", pinned("web", "h2", types.Dependency{Service: "db", Condition: types.Healthy}))
	via.awaitWhy("web", func(w api.Why) bool { return strings.Contains(w.Cause, "waiting for service db, which does not exist") })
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
	via.awaitWhy("web", func(w api.Why) bool { return strings.Contains(w.Cause, "waiting for service db to be healthy") })
	c.machines[2].engine.Down(false)
	c.machines[2].start()
	var web, base time.Time
	waitFor(t, "both to run again", func() (string, bool) {
		web, _ = runsSince(t, via.api, "web", old["web"])
		base, _ = runsSince(t, via.api, "db", old["db"])
		return fmt.Sprintf("web since %v, db since %v", web, base), !web.IsZero() && !base.IsZero()
	})
	if !base.Before(web) {
		t.Errorf("web runs since %v, db since %v", web, base)
	}
}
