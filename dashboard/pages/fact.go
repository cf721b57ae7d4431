package pages

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/core/sensitive"
	"shoal/core/specdiff"
)

// fact is an entry of a description list.
type fact struct {
	Name   string
	Values []string
}

// factList collects the facts that have a value.
type factList []fact

func (l *factList) add(name string, values ...string) {
	values = slices.DeleteFunc(slices.Clone(values), func(v string) bool { return v == "" })
	if len(values) > 0 {
		*l = append(*l, fact{name, values})
	}
}

// serviceFacts leaves out the values of variables, which may contain secrets. For arguments,
// see [loadContainers].
func serviceFacts(s api.Service) []fact {
	var facts factList
	task := s.Spec.TaskTemplate
	container := cmp.Or(task.ContainerSpec, &swarm.ContainerSpec{})
	facts.add("ID", s.ID)
	facts.add("Image", specdiff.Image(container.Image))
	facts.add("Ports", mapped(s.Endpoint.Ports, func(p swarm.PortConfig) string {
		return fmt.Sprintf("%d → %d/%s (%s)", p.PublishedPort, p.TargetPort, p.Protocol, p.PublishMode)
	})...)
	facts.add("Virtual IPs", mapped(s.Endpoint.VirtualIPs, func(ip swarm.EndpointVirtualIP) string { return ip.Addr })...)
	for _, m := range container.Mounts {
		facts.add("Mount", fmt.Sprintf("%s → %s", cmp.Or(m.Source, string(m.Type)), m.Target))
	}
	if r := task.Resources; r != nil {
		reserved, limit := cmp.Or(r.Reservations, &swarm.Resources{}), cmp.Or(r.Limits, &swarm.Limit{})
		facts.add("Reservation", resources(reserved.NanoCPUs, reserved.MemoryBytes))
		facts.add("Limit", resources(limit.NanoCPUs, limit.MemoryBytes))
	}
	facts.add("Constraints", cmp.Or(task.Placement, &swarm.Placement{}).Constraints...)
	if !s.Spec.Job.IsZero() {
		facts.add("Job", s.Spec.Job.String())
	}
	facts.add("Variables", strings.Join(mapped(container.Env, variableName), ", "))
	facts.add("Secrets", mapped(container.Secrets, func(r *swarm.SecretReference) string { return r.SecretName })...)
	facts.add("Configs", mapped(container.Configs, func(r *swarm.ConfigReference) string { return r.ConfigName })...)
	labels := sensitive.Hide(s.Spec.Annotations).Labels
	delete(labels, stackspec.Label)
	delete(labels, stackspec.ImageLabel)
	facts.add("Labels", pairs(labels)...)
	return facts
}

func variableName(variable string) string {
	name, _, _ := strings.Cut(variable, "=")
	return name
}

func resources(nanoCPUs, memoryBytes int64) string {
	var parts []string
	if nanoCPUs > 0 {
		parts = append(parts, cpus(nanoCPUs)+" CPU")
	}
	if memoryBytes > 0 {
		parts = append(parts, byteSize(memoryBytes))
	}
	return strings.Join(parts, ", ")
}

// pairs returns KEY=VALUE for each entry, sorted by key.
func pairs(m map[string]string) []string {
	return mapped(slices.Sorted(maps.Keys(m)), func(key string) string { return key + "=" + m[key] })
}

func mapped[In, Out any](items []In, f func(In) Out) []Out {
	out := make([]Out, len(items))
	for i, item := range items {
		out[i] = f(item)
	}
	return out
}
