package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/lab"
)

// OfStack returns the filter for a stack's objects.
func OfStack(name string) filters.Args {
	return filters.NewArgs(filters.Arg("label", "com.docker.stack.namespace="+name))
}

// ContainersOf are the containers of a stack on all hosts.
func ContainersOf(t testing.TB, s *Site, stack string) (ids []string) {
	t.Helper()
	for _, h := range s.Hosts() {
		list, err := s.Engines[h].ContainerList(t.Context(), container.ListOptions{All: true, Filters: OfStack(stack)})
		Must(t, err)
		for _, c := range list {
			ids = append(ids, c.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// NothingLeft looks for what a removed stack has left in the cluster or on any
// engine. Engines have a moment to remove stopped containers, and their halves of
// networks.
func NothingLeft(t testing.TB, s *Site, stack string) {
	t.Helper()
	api, own := s.API[s.Host(1)], OfStack(stack)
	services, err := api.ServiceList(t.Context(), swarm.ServiceListOptions{Filters: own})
	Must(t, err)
	networks, err := api.NetworkList(t.Context(), network.ListOptions{Filters: own})
	Must(t, err)
	secrets, err := api.SecretList(t.Context(), swarm.SecretListOptions{Filters: own})
	Must(t, err)
	configs, err := api.ConfigList(t.Context(), swarm.ConfigListOptions{Filters: own})
	Must(t, err)
	if len(services)+len(networks)+len(secrets)+len(configs) > 0 {
		t.Errorf("left of stack %s: services %v, networks %v, secrets %v, configs %v", stack, services, networks, secrets, configs)
	}
	for _, h := range s.Hosts() {
		WaitFor(t, h.Name+" to have nothing of stack "+stack, func() (string, bool) {
			halves, err := s.Engines[h].NetworkList(t.Context(), network.ListOptions{Filters: filters.NewArgs(filters.Arg("name", stack+"_"))})
			containers := ContainersOf(t, s, stack)
			return fmt.Sprint(containers, halves, err), err == nil && len(containers)+len(halves) == 0
		})
	}
}

// ShopFiles is a directory of its own with testdata/shop.
func ShopFiles(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	Must(t, os.CopyFS(dir, os.DirFS("../harness/testdata/shop")))
	return dir
}

// HelloChart returns the directory of the sample chart.
func HelloChart(t testing.TB) string {
	t.Helper()
	dir, err := filepath.Abs("../testdata/app/hello")
	Must(t, err)
	return dir
}

// WebVersion returns the VERSION in the spec of a service of the hello chart.
func (s *Site) WebVersion(t testing.TB, via *lab.Host, service string) string {
	t.Helper()
	found, _, err := s.API[via].ServiceInspectWithRaw(t.Context(), service, swarm.ServiceInspectOptions{})
	Must(t, err)
	return strings.TrimPrefix(found.Spec.TaskTemplate.ContainerSpec.Env[0], "VERSION=")
}

// Runbook is the commands under a heading.
func Runbook(t testing.TB, heading string) []string {
	t.Helper()
	text, err := os.ReadFile("../../docs/disaster-recovery.md")
	if err != nil {
		t.Fatal(err)
	}
	_, part, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	part, _, _ = strings.Cut(part, "\n## ")
	_, block, _ := strings.Cut(part, "```sh\n")
	block, _, ok := strings.Cut(block, "\n```")
	if !ok {
		t.Fatalf("docs/disaster-recovery.md has no commands under %q", heading)
	}
	return strings.Split(block, "\n")
}
