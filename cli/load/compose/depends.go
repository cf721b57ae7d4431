package compose

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api"
)

// dependsOn returns the dependencies of a service, including those of its links.
func (c *converter) dependsOn(s types.ServiceConfig) types.DependsOnConfig {
	on := types.DependsOnConfig{}
	for _, link := range s.Links {
		name, _, _ := strings.Cut(link, ":")
		if _, there := c.p.Services[name]; there { // else links() has told
			on[name] = types.ServiceDependency{Condition: api.Started, Required: true}
		}
	}
	maps.Copy(on, s.DependsOn)
	return on
}

// taskDependencies returns the dependencies of a service and of its sidecars. One on a sidecar
// is one on its main service, and the containers of a task do not wait for each other.
func (c *converter) taskDependencies(key string) types.DependsOnConfig {
	on := types.DependsOnConfig{}
	for _, member := range append([]string{key}, c.sidecars[key]...) {
		own := c.dependsOn(c.p.Services[member])
		for _, name := range sortedKeys(own) {
			main := c.mainOf(name)
			if (main != key || name == member) && cmp.Or(on[main].Condition, api.Started) == api.Started {
				on[main] = own[name]
			}
		}
	}
	return on
}

// dependencies are what the cluster waits for before it starts a task.
func (c *converter) dependencies(p path, s types.ServiceConfig) (out []api.Dependency) {
	on := c.taskDependencies(s.Name)
	for _, name := range slices.Sorted(maps.Keys(on)) {
		d, at := on[name], p.next("depends_on", name)
		runsApart := c.cloneJobs[name] != "" && c.cloneJobs[name] != c.cloneJobs[s.Name]
		if _, ok := c.p.Services[name]; !ok || runsApart {
			_, off := c.p.DisabledServices[name]
			off = off || runsApart
			switch {
			case off && d.Required:
				c.fail(at, "service %s is disabled: enable one of its profiles with --profile, or set required: false", name)
			case !off && d.Required:
				c.undefinedService(at, "", name)
			}
			continue
		}
		if c.circular(at, s.Name, name, d) {
			continue
		}
		out = append(out, api.Dependency{
			Service: c.scope(name, ""), Condition: cmp.Or(d.Condition, api.Started), Restart: d.Restart, Optional: !d.Required,
		})
	}
	slices.SortFunc(out, func(a, b api.Dependency) int { return cmp.Compare(a.Service, b.Service) })
	return out
}

// circular reports whether a dependency is part of a cycle. Swarm ignores the short syntax,
// so such dependencies are dropped; a cycle of conditions is an error.
func (c *converter) circular(p path, service, name string, d types.ServiceDependency) bool {
	strict := func(d types.ServiceDependency) bool {
		return c.in.rendered != nil || cmp.Or(d.Condition, api.Started) != api.Started
	}
	loop := c.loop(service, name, func(next types.ServiceDependency) bool { return !strict(d) || strict(next) })
	switch {
	case loop == "":
	case !strict(d):
		c.note(p, "ignored, as in Swarm: dependency cycle: %s", loop)
	case service == slices.Min(strings.Split(loop, " → ")):
		c.fail(p, "dependency cycle: %s", loop)
	}
	return loop != ""
}

// undefinedService warns in a stack, where Docker accepts a service of another stack.
func (c *converter) undefinedService(p path, item, name string) {
	if c.in.rendered != nil {
		c.failAt(p, item, "undefined service %s", name)
	} else {
		c.noteAt(p, item, "ignored: service %s is not in this stack", name)
	}
}

// loop returns the way from a dependency back to the service, if there is one.
func (c *converter) loop(service, dependency string, follows func(types.ServiceDependency) bool) string {
	before := map[string]string{dependency: service}
	for queue := []string{dependency}; len(queue) > 0; queue = queue[1:] {
		if queue[0] == service {
			way := []string{service}
			for at := before[service]; at != service; at = before[at] {
				way = append(way, at)
			}
			way = append(way, service)
			slices.Reverse(way)
			return strings.Join(way, " → ")
		}
		on := c.taskDependencies(queue[0])
		for _, next := range sortedKeys(on) {
			if _, seen := before[next]; !seen && follows(on[next]) {
				before[next] = queue[0]
				queue = append(queue, next)
			}
		}
	}
	return ""
}

// links finds the names under which services are linked to: they get them on
// the networks that both are on.
func (c *converter) links() {
	c.linked = map[string]map[string][]string{}
	for _, from := range sortedKeys(c.p.Services) {
		for _, link := range c.p.Services[from].Links {
			c.link(from, link)
		}
	}
}

// link reads SERVICE[:ALIAS].
func (c *converter) link(from, link string) {
	p := at("services", from, "links")
	name, alias, _ := strings.Cut(link, ":")
	from, name = c.mainOf(from), c.mainOf(name)
	to, ok := c.p.Services[name]
	if !ok {
		c.undefinedService(p, link, name)
		return
	}
	shared := slices.DeleteFunc(keysOf(c.p.Services[from]), func(n string) bool { return !slices.Contains(keysOf(to), n) })
	_, other := c.p.Services[alias]
	switch {
	case len(shared) == 0:
		c.tolerate(p, link, "%s and %s do not share a network: attach both to the same network", from, name)
	case alias == "" || alias == name:
	case other:
		c.tolerate(p, link, "%s is the name of another service: use a different link alias", alias)
	default:
		if c.linked[name] == nil {
			c.linked[name] = map[string][]string{}
		}
		for _, n := range shared {
			c.linked[name][n] = append(c.linked[name][n], alias)
		}
	}
}
