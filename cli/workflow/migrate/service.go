package migrate

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/converge"
	"shoal/internal/text/constraint"
)

// Service is a Swarm service and what it becomes.
type Service struct {
	id       string          // in Swarm
	spec     api.ServiceSpec // for shoal; it refers to secrets and configs by name only
	record   record
	bindings []binding
	exists   bool // in shoal, from an interrupted run
}

// service translates a service, or returns nil if it is not to be moved.
func (p *planner) service(source *swarm.Service) *Service {
	name := source.Spec.Name
	r, stopped, err := p.from.recordOf(source)
	exists := p.to.service(name) != nil
	switch {
	case err != nil:
		p.refuse(kindService, name, "%v", err)
		return nil
	case r.Moved:
		return nil
	case converge.IsJob(&source.Spec) || source.Spec.TaskTemplate.ContainerSpec == nil:
		p.job(source)
		return nil
	case exists && !stopped:
		p.refuse(kindService, name, "exists in both clusters: remove one of the two")
		return nil
	case isUpdating(source) && !stopped:
		p.refuse(kindService, name, "is being updated: wait until the update has finished")
	}
	s := &Service{id: source.ID, spec: api.ServiceSpec{ServiceSpec: source.Spec}, record: r, exists: exists}
	spec := &s.spec.ServiceSpec
	r.restore(spec)
	spec.TaskTemplate.ContainerSpec = withoutIDs(*spec.TaskTemplate.ContainerSpec)
	keepPorts(spec, source.Endpoint.Ports)
	p.translateNodeIDs(spec)
	p.data(s)
	switch {
	case spec.Mode.Replicated != nil && r.Replicas == 0 && len(r.Tasks) > 0:
		p.differs(kindService, name, "has completed, and gets 0 replicas so that it does not run again")
	case spec.Mode.Global != nil && converge.RunsOnce(spec) && !r.Healthy:
		p.differs(kindService, name, "runs again on every node")
	case !r.Healthy && r.Replicas > 0:
		p.differs(kindService, name, "does not have all its replicas on Swarm, so the migration does not wait for it")
	}
	return s
}

func isUpdating(s *swarm.Service) bool {
	return s.UpdateStatus != nil && (s.UpdateStatus.State == swarm.UpdateStateUpdating || s.UpdateStatus.State == swarm.UpdateStateRollbackStarted)
}

func (p *planner) job(s *swarm.Service) {
	if slices.ContainsFunc(p.from.Tasks, func(t swarm.Task) bool { return t.ServiceID == s.ID && mayRun(t) }) {
		p.refuse(kindService, s.Spec.Name, "is a job that is running: wait for it, or remove it")
	} else if p.to.service(s.Spec.Name) == nil {
		p.differs(kindService, s.Spec.Name, "is a job, and is not copied because that would run it; deploy it when you need it")
	}
}

// withoutIDs returns a copy of c without Swarm's IDs of secrets and configs.
func withoutIDs(c swarm.ContainerSpec) *swarm.ContainerSpec {
	secrets, configs := c.Secrets, c.Configs
	c.Secrets, c.Configs = nil, nil
	for _, ref := range secrets {
		c.Secrets = append(c.Secrets, &swarm.SecretReference{SecretName: ref.SecretName, File: ref.File})
	}
	for _, ref := range configs {
		c.Configs = append(c.Configs, &swarm.ConfigReference{ConfigName: ref.ConfigName, File: ref.File, Runtime: ref.Runtime})
	}
	return &c
}

// keepPorts makes the ports that Swarm chose part of the spec, since clients know them.
func keepPorts(spec *swarm.ServiceSpec, allocated []swarm.PortConfig) {
	if spec.EndpointSpec != nil && len(allocated) == len(spec.EndpointSpec.Ports) {
		spec.EndpointSpec = &swarm.EndpointSpec{Mode: spec.EndpointSpec.Mode, Ports: allocated}
	}
}

// parseConstraint returns the zero value for an expression that shoal will refuse.
func parseConstraint(text string) (c constraint.Constraint) {
	if parsed, err := constraint.Parse([]string{text}); err == nil {
		return parsed[0]
	}
	return c
}

// translateNodeIDs points node.id constraints at the same hosts in shoal.
func (p *planner) translateNodeIDs(spec *swarm.ServiceSpec) {
	if spec.TaskTemplate.Placement == nil {
		return
	}
	constraints := spec.TaskTemplate.Placement.Constraints // a copy, from restore
	for i, text := range constraints {
		key, id, negated := parseConstraint(text).Parts()
		source := p.from.node(strings.ToLower(id))
		if !strings.EqualFold(key, "node.id") || source == nil {
			continue
		}
		if target := p.to.readyNode(source.Description.Hostname); target != nil {
			constraints[i] = "node.id==" + target.ID
			if negated {
				constraints[i] = "node.id!=" + target.ID
			}
			p.differs(kindService, spec.Name, "constraint %q becomes %q; change it in your compose file too", text, constraints[i])
		}
	}
}
