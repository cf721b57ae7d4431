package extension

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
)

// Precede makes a service a job that runs once, after the dependencies of t and before t. It
// gets the networks of t, and runs on a node where t could.
func (t TaskBuilder) Precede(job *stackspec.Service) {
	job.Mode, job.EndpointSpec = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{}}, &swarm.EndpointSpec{}
	job.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
	job.TaskTemplate.Placement = &swarm.Placement{Constraints: t.TaskTemplate.Placement.Constraints}
	if s := t.Scheduling; s != nil && len(s.Tolerations)+len(s.NodeAffinity) > 0 {
		job.Scheduling = &schedspec.Policy{Tolerations: s.Tolerations, NodeAffinity: s.NodeAffinity}
	}
	for _, n := range t.TaskTemplate.Networks {
		job.TaskTemplate.Networks = append(job.TaskTemplate.Networks, swarm.NetworkAttachmentConfig{Target: n.Target})
	}
	job.DependsOn = slices.Clone(t.DependsOn)
	t.DependsOn = append(t.DependsOn, api.Dependency{Service: job.Name, Condition: api.Completed})
	slices.SortFunc(t.DependsOn, func(a, b api.Dependency) int { return cmp.Compare(a.Service, b.Service) })
}

// HasMode reports whether t has this mode and number of replicas.
func (t TaskBuilder) HasMode(mode swarm.ServiceMode) bool {
	own := t.Mode
	for _, m := range []*swarm.ServiceMode{&own, &mode} {
		if m.Replicated != nil && m.Replicated.Replicas == nil {
			m.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(1))}
		}
	}
	return reflect.DeepEqual(own, mode)
}
