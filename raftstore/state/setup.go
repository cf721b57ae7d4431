package state

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/converge"
	"shoal/core/taskstate"
)

// IsDeployJob reports whether the specs say that a deploy runs s to completion. Many servers have a restart policy that would allow that.
func (v *View) IsDeployJob(s *Service) bool {
	if converge.IsJob(&s.Spec) {
		return !v.JobPolicy(s).Scheduled()
	}
	if !converge.RunsOnce(&s.Spec) {
		return false
	}
	awaitsCompletion := func(d api.Dependency) bool {
		return d.Condition == api.Completed && strings.EqualFold(d.Service, s.Spec.Name)
	}
	isDependency := false
	for dependent := range v.Dependents(s.Spec.Name) {
		if slices.ContainsFunc(dependent.DependsOn, awaitsCompletion) {
			return true
		}
		isDependency = true
	}
	hasClients := isDependency || s.Routed() || len(s.Endpoint.Ports) > 0
	return s.Spec.TaskTemplate.RestartPolicy.Condition == swarm.RestartPolicyConditionNone && !hasClients
}

// IsSetup reports whether s runs to completion in a deploy, as a migration does. Where the specs
// leave that open, its tasks decide: a worker has the same restart policy, but does not exit with 0.
func (v *View) IsSetup(s *Service) bool {
	if v.IsDeployJob(s) {
		return true
	}
	if converge.IsJob(&s.Spec) || !converge.RunsOnce(&s.Spec) {
		return false
	}
	for t := range v.TasksOfService(s.ID) {
		if t.Status.State == taskstate.Complete {
			return true
		}
	}
	return false
}
