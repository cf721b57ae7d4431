package harness

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/budget"
)

// Scenario is a test that shares a site with others.
type Scenario func(*testing.T, *Site)

// Scenarios are scenarios by the names of their subtests.
type Scenarios map[string]Scenario

// Parallel runs as many scenarios at once as the machine has room for, and waits for all. Each must have its
// own names and ports, and must leave nodes and daemons alone.
func (s *Site) Parallel(t *testing.T, scenarios Scenarios) {
	var subtests []func()
	for _, name := range slices.Sorted(maps.Keys(scenarios)) {
		subtests = append(subtests, func() { t.Run(name, func(t *testing.T) { scenarios[name](t, s) }) })
	}
	Must(t, budget.RunScenarios(len(s.Hosts()), subtests))
}

// Alone runs a scenario that disturbs the cluster, after it has removed the services
// of earlier ones. The scenario must leave every node ready and active.
func (s *Site) Alone(t *testing.T, name string, scenario Scenario) {
	t.Run(name, func(t *testing.T) {
		s.AwaitReady(t, s.Host(1), len(s.Hosts()))
		s.removeServices(t)
		scenario(t, s)
	})
}

func (s *Site) removeServices(t *testing.T) {
	t.Helper()
	via := s.Host(1)
	stacks := strings.Fields(Shoal(t, via, "stack", "ls", "--format", "{{.Name}}"))
	if len(stacks) > 0 {
		Shoal(t, via, append([]string{"stack", "rm"}, stacks...)...)
	}
	services, err := s.API[via].ServiceList(t.Context(), swarm.ServiceListOptions{})
	Must(t, err)
	for _, service := range services {
		Must(t, s.API[via].ServiceRemove(t.Context(), service.ID))
	}
	for _, service := range services {
		s.AwaitEmpty(t, service.Spec.Name)
	}
}
