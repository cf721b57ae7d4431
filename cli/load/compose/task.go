package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/extension"
)

// mainOf returns the service whose tasks run a service's container: the one whose network
// namespace it shares, or else itself.
func (c *converter) mainOf(key string) string {
	main := key
	for range len(c.p.Services) {
		next, shares := strings.CutPrefix(c.p.Services[main].NetworkMode, types.ServicePrefix)
		if !shares {
			return main
		}
		if _, defined := c.p.Services[next]; !defined {
			break
		}
		main = next
	}
	return key // networkMode reports the cycle or the undefined service
}

// findSidecars records the services that share the network namespace of another.
func (c *converter) findSidecars() {
	c.sidecars, c.hookPaths = map[string][]string{}, map[string]path{}
	for _, key := range sortedKeys(c.p.Services) {
		if main := c.mainOf(key); main != key {
			c.sidecars[main] = append(c.sidecars[main], key)
		}
	}
}

// task converts a service with its init containers and sidecars. It also returns the jobs of
// the pre_start hooks that run once for all replicas.
func (c *converter) task(key string) []stackspec.Service {
	p, s := c.pathOf(key), c.p.Services[key]
	out := c.service(key, s)
	out.Run = cmp.Or(out.Run, &runspec.Spec{})
	t := extension.TaskBuilder{Service: &out}
	c.taskExtensions(p, key, t)
	out.Run.Features = c.features(p, s.Extensions, t)
	var jobs []stackspec.Service
	for _, member := range append([]string{key}, c.sidecars[key]...) {
		features := out.Run.Features
		if member != key {
			features = c.sidecar(member, t)
		}
		jobs = append(jobs, c.preStart(member, features, t)...)
	}
	t.Finish()
	return append(jobs, out)
}

// part converts the keys of a service that describe its container.
func (c *converter) part(p path, image string, s types.ServiceConfig) stackspec.Service {
	deploy := cmp.Or(s.Deploy, &types.DeployConfig{})
	out := stackspec.Service{
		Run:          c.run(p, s, deploy, nil),
		Mode:         c.mode(p, s, deploy),
		TaskTemplate: swarm.TaskSpec{ContainerSpec: c.container(p, image, s), Resources: c.resources(p, s, deploy), Placement: c.placement(p, deploy)},
	}
	c.binds(p.next("volumes"), s, &out)
	return out
}

func (c *converter) sidecar(key string, t extension.TaskBuilder) runspec.Features {
	p, s := c.pathOf(key), c.p.Services[key]
	c.checkSidecar(p, s, t)
	part := c.part(p, c.image(p, key, s), s)
	features := c.features(p, s.Extensions, t)
	for name, d := range s.DependsOn {
		if c.mainOf(name) == c.mainOf(key) && d.Condition == api.Healthy {
			c.note(p.next("depends_on", name), "ignored: the containers of a task start together")
		}
	}
	t.AddSidecar(t.Container(key, part, features), part)
	for i, n := range t.TaskTemplate.Networks {
		if !slices.Contains([]string{"host", "bridge", "none"}, n.Target) && !slices.Contains(n.Aliases, key) {
			t.TaskTemplate.Networks[i].Aliases = append([]string{key}, n.Aliases...)
		}
	}
	return features
}

// checkSidecar reports the keys that only the service of the main container can have.
func (c *converter) checkSidecar(p path, s types.ServiceConfig, t extension.TaskBuilder) {
	main := c.mainOf(s.Name)
	given := func(key string) path {
		if at := p.next(strings.Split(key, "/")...); modelAt(c.model, at) != nil {
			return at
		}
		return ""
	}
	for _, key := range mainOnlyKeys() {
		if at := given(key); at != "" {
			c.fail(at, "a sidecar shares the tasks and the network of %s: move this key there", main)
		}
	}
	for key := range strings.FieldsSeq(`logging expose annotations storage_opt ipc pid uts userns_mode cgroup deploy/labels deploy/endpoint_mode
		deploy/restart_policy deploy/update_config deploy/rollback_config deploy/placement/preferences deploy/placement/max_replicas_per_node`) {
		if at := given(key); at != "" {
			c.note(at, "ignored for a sidecar, which runs in the tasks of %s", main)
		}
	}
	if at := cmp.Or(given("scale"), given("deploy/replicas"), given("deploy/mode")); at != "" && !t.HasMode(c.mode(p, s, cmp.Or(s.Deploy, &types.DeployConfig{}))) {
		c.fail(at, "a sidecar runs once in each task of %s: remove this key", main)
	}
	if s.Build != nil {
		c.fail(p.next("build"), "the image of a sidecar cannot be built: push it to a registry and set image")
	}
	if c.awaited[s.Name] {
		c.fail(p.next("network_mode"), "another service waits for this one to complete, but a sidecar runs as long as %s: use pre_start there", main)
	}
}

// preStart adds the hooks of a service to its task as init containers, or returns them as
// jobs that the task waits for. parent is what they inherit from its extensions.
func (c *converter) preStart(key string, parent runspec.Features, t extension.TaskBuilder) (jobs []stackspec.Service) {
	s := c.p.Services[key]
	for i, hook := range s.PreStart {
		p, name := at("services", key, "pre_start").item(i), fmt.Sprintf("%s-pre-start-%d", key, i+1)
		own := types.ServiceConfig{Name: name, ContainerSpec: hook.ContainerSpec}
		own.Volumes = inheritVolumes(s.Volumes, hook.Volumes)
		own.NetworkMode, own.Networks, own.MacAddress = "", nil, ""
		own.Image = cmp.Or(own.Image, t.TaskTemplate.ContainerSpec.Image) // that of a built service
		if i := slices.IndexFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool { return v.Source == "" }); i >= 0 {
			c.note(p, "does not share %s with the service: use a named volume, or scratch in x-mounts", s.Volumes[i].Target)
		}
		part := c.part(p, c.image(p, name, own), own)
		if hook.PerReplica {
			name = fmt.Sprintf("%s-pre-start-%d", c.mainOf(key), len(t.Run.InitContainers)+1)
			c.hookPaths["InitContainers["+name+"]"] = p
			t.AddInit(t.Container(name, part, c.features(p, hook.Extensions, t)), parent)
			continue
		}
		if len(t.Run.InitContainers) > 0 {
			c.fail(p, "a hook that runs once cannot follow one with per_replica: reorder them, or set per_replica: true")
		}
		extensions := types.Extensions{"x-environment": s.Extensions["x-environment"], "x-mounts": s.Extensions["x-mounts"]}
		maps.Copy(extensions, hook.Extensions)
		jobs = append(jobs, c.preStartJob(p, name, part, extensions, t))
	}
	return jobs
}

// preStartJob completes a job that runs after the dependencies of t, and makes t wait for it.
func (c *converter) preStartJob(p path, name string, job stackspec.Service, extensions types.Extensions, t extension.TaskBuilder) stackspec.Service {
	c.checkServiceName(p, name)
	job.Name, job.Labels = c.scope(name, ""), c.labelled(types.Labels{stackspec.ImageLabel: job.TaskTemplate.ContainerSpec.Image})
	c.hookPaths["service "+job.Name] = p
	t.Precede(&job)
	job.Run = cmp.Or(job.Run, &runspec.Spec{})
	own := extension.TaskBuilder{Service: &job}
	job.Run.Features, job.Run.FSGroup = c.features(p, extensions, own), t.Run.FSGroup
	own.Finish()
	return job
}
