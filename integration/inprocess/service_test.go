package inprocess

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/worker/engine"
)

// converged waits until n tasks of a service run, and as many containers, the
// same ones, on all engines together; it returns the tasks.
func (c *cluster) converged(via *machine, service string, n int) []swarm.Task {
	c.t.Helper()
	return harness.Converged(c.t, via.api, service, n, func() ([]string, error) { return c.containers(service), nil })
}

// containers are the ids of those of a service that run, on all engines.
func (c *cluster) containers(service string) (ids []string) {
	for _, m := range c.machines {
		for _, ctr := range m.running() {
			if ctr.Labels["com.docker.swarm.service.name"] == service {
				ids = append(ids, ctr.ID)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// running are the containers of m's engine that run: those of finished tasks
// stay as long as their history does.
func (m *machine) running() []engine.Container {
	return slices.DeleteFunc(m.engine.Containers(), func(c engine.Container) bool { return c.State != engine.Running })
}

// awaitNoContainers waits until no engine has any.
func (c *cluster) awaitNoContainers() {
	c.t.Helper()
	harness.WaitFor(c.t, "no containers", func() (string, bool) {
		var names []string
		for _, m := range c.machines {
			for _, ctr := range m.engine.Containers() {
				names = append(names, m.name+":"+ctr.Name)
			}
		}
		return strings.Join(names, " "), len(names) == 0
	})
}
