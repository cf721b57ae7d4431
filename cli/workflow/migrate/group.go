package migrate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

// Group is a set of services that move together, because no network spans both
// clusters and neither knows of the other's use of a volume.
type Group []*Service

// String lists the names of the services.
func (g Group) String() string {
	names := make([]string, len(g))
	for i, s := range g {
		names[i] = s.spec.Name
	}
	return strings.Join(names, ", ")
}

const (
	kindStack   = "stack"
	kindService = "service"
	kindNetwork = "network"
	kindVolume  = "volume"
	kindSecret  = "secret"
	kindConfig  = "config"
)

// resource is something that a service refers to by name.
type resource struct{ kind, name string }

func resourcesOf(spec *swarm.ServiceSpec) map[resource]bool {
	all := map[resource]bool{}
	if stack := spec.Labels[stackspec.Label]; stack != "" {
		all[resource{kindStack, stack}] = true
	}
	for _, n := range spec.TaskTemplate.Networks {
		if n.Target != "host" && n.Target != "bridge" {
			all[resource{kindNetwork, n.Target}] = true
		}
	}
	c := spec.TaskTemplate.ContainerSpec
	if c == nil {
		return all
	}
	for _, m := range c.Mounts {
		if m.Type == mount.TypeVolume && m.Source != "" {
			all[resource{kindVolume, m.Source}] = true
		}
	}
	for _, ref := range c.Secrets {
		all[resource{kindSecret, ref.SecretName}] = true
	}
	for _, ref := range c.Configs {
		all[resource{kindConfig, ref.ConfigName}] = true
	}
	return all
}

// groupServices joins the services that share a stack, a network or a volume.
func groupServices(services []swarm.Service) (groups [][]*swarm.Service) {
	users := map[resource][]*swarm.Service{}
	sorted := make([]*swarm.Service, len(services))
	for i := range services {
		sorted[i] = &services[i]
		for r := range resourcesOf(&services[i].Spec) {
			if r.kind != kindSecret && r.kind != kindConfig {
				users[r] = append(users[r], &services[i])
			}
		}
	}
	byName := func(a, b *swarm.Service) int { return cmp.Compare(a.Spec.Name, b.Spec.Name) }
	slices.SortFunc(sorted, byName)
	seen := map[*swarm.Service]bool{}
	for _, first := range sorted {
		var group []*swarm.Service
		for queue := []*swarm.Service{first}; len(queue) > 0; queue = queue[1:] {
			if s := queue[0]; !seen[s] {
				seen[s], group = true, append(group, s)
				for r := range resourcesOf(&s.Spec) {
					queue = append(queue, users[r]...)
					delete(users, r)
				}
			}
		}
		if len(group) > 0 {
			groups = append(groups, slices.SortedFunc(slices.Values(group), byName))
		}
	}
	return groups
}

// selectGroups returns the groups that contain the named stacks and services, or all.
func selectGroups(services []swarm.Service, names []string) ([][]*swarm.Service, error) {
	named := func(s *swarm.Service, name string) bool {
		return name != "" && (s.Spec.Name == name || s.Spec.Labels[stackspec.Label] == name)
	}
	for _, name := range names {
		if !slices.ContainsFunc(services, func(s swarm.Service) bool { return named(&s, name) }) {
			return nil, fmt.Errorf("the Swarm has no stack or service %q: see 'docker stack ls' and 'docker service ls'", name)
		}
	}
	return slices.DeleteFunc(groupServices(services), func(group []*swarm.Service) bool {
		return len(names) > 0 && !slices.ContainsFunc(group, func(s *swarm.Service) bool {
			return slices.ContainsFunc(names, func(name string) bool { return named(s, name) })
		})
	}), nil
}
