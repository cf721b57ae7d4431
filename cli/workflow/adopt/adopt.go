// Package adopt makes a stack of what docker compose runs on one engine: the
// services that its containers are of, as a cluster would run them.
//
// It is pure. What a cluster cannot do is an error that names the service; what
// it does in another way is told.
package adopt

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/system"

	"shoal/api"
	"shoal/api/stackspec"
)

// Labels that docker compose gives to containers and networks.
const (
	ProjectLabel = "com.docker.compose.project"
	prefix       = "com.docker.compose."
	serviceLabel = prefix + "service"
	oneOffLabel  = prefix + "oneoff"
	dependsLabel = prefix + "depends_on"
	filesLabel   = prefix + "project.config_files"
)

// Project is what an engine tells of a project.
type Project struct {
	Name       string
	Containers []container.InspectResponse
	Images     map[string]image.InspectResponse // by id
	Networks   []network.Inspect                // those that the containers are on
	Engine     system.Info
}

// Stack is the project as a stack, and notes on what will not be the same.
func (p Project) Stack() (spec stackspec.Spec, notes []string, err error) {
	groups := map[string][]container.InspectResponse{}
	for _, c := range p.Containers {
		if c.Config == nil || c.HostConfig == nil || c.ContainerJSONBase == nil || strings.EqualFold(c.Config.Labels[oneOffLabel], "true") {
			continue
		}
		name := c.Config.Labels[serviceLabel]
		groups[name] = append(groups[name], c)
	}
	var errs []error
	used := map[string]bool{} // networks
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		a := adoption{project: p, key: name, container: groups[name][0], image: p.Images[groups[name][0].Image]}
		service := a.service(len(groups[name]))
		if len(a.wrong) > 0 {
			errs = append(errs, fmt.Errorf("service %s: %s", name, strings.Join(a.wrong, "; ")))
		}
		for _, n := range service.TaskTemplate.Networks {
			used[n.Target] = true
		}
		for _, note := range a.notes {
			notes = append(notes, "service "+name+": "+note)
		}
		spec.Services = append(spec.Services, service)
	}
	makeJobs(spec.Services)
	slices.SortFunc(spec.Services, func(a, b stackspec.Service) int { return cmp.Compare(a.Name, b.Name) })
	networks, more := p.networks(used)
	spec.Networks = networks
	return spec, append(notes, more...), errors.Join(errs...)
}

// Files are those that the project was made from, as far as containers tell.
func (p Project) Files() string {
	for _, c := range p.Containers {
		if c.Config != nil && c.Config.Labels[filesLabel] != "" {
			return c.Config.Labels[filesLabel]
		}
	}
	return ""
}

// networks are those of the project, as cluster networks. Others must be there.
func (p Project) networks(used map[string]bool) (out []network.CreateRequest, notes []string) {
	for _, n := range p.Networks {
		if !used[n.Name] {
			continue
		}
		if n.Labels[ProjectLabel] != p.Name {
			if !builtIn(n.Name) {
				notes = append(notes, fmt.Sprintf("network %s is external and must exist in the cluster; create it with 'shoal network create %s'", n.Name, n.Name))
			}
			continue
		}
		labels := own(n.Labels)
		labels[stackspec.Label] = p.Name
		out = append(out, network.CreateRequest{Name: n.Name, CreateOptions: network.CreateOptions{
			Driver: "overlay", Internal: n.Internal, Labels: labels,
		}})
	}
	slices.SortFunc(out, func(a, b network.CreateRequest) int { return cmp.Compare(a.Name, b.Name) })
	return out, notes
}

func builtIn(network string) bool {
	return network == "host" || network == "none" || network == "bridge"
}

// own are the labels that users gave.
func own(labels map[string]string) map[string]string {
	out := map[string]string{}
	for k, v := range labels {
		if !strings.HasPrefix(k, prefix) {
			out[k] = v
		}
	}
	return out
}

// dependencies reads "db:service_healthy:false,cache:service_started:true".
func (a *adoption) dependencies() (out []api.Dependency) {
	for one := range strings.SplitSeq(a.container.Config.Labels[dependsLabel], ",") {
		words := strings.Split(one, ":")
		if words[0] == "" {
			continue
		}
		d := api.Dependency{Service: a.scoped(words[0]), Condition: api.Started}
		if len(words) > 1 {
			d.Condition = words[1]
		}
		d.Restart = len(words) > 2 && words[2] == "true"
		out = append(out, d)
	}
	slices.SortFunc(out, func(a, b api.Dependency) int { return cmp.Compare(a.Service, b.Service) })
	return out
}

// makeJobs turns services into jobs whose end others wait for.
func makeJobs(services []stackspec.Service) {
	for _, s := range services {
		for _, d := range s.DependsOn {
			i := slices.IndexFunc(services, func(o stackspec.Service) bool { return o.Name == d.Service })
			if i < 0 || d.Condition != api.Completed || services[i].Mode.Replicated == nil {
				continue
			}
			n := services[i].Mode.Replicated.Replicas
			services[i].Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{MaxConcurrent: n, TotalCompletions: n}}
			services[i].TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionOnFailure}
		}
	}
}
