package deploy

import (
	"maps"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// applyRunOnce gives the services of stackspec.Deploy.RunOnce the policy of "restart: on-failure",
// so that adding this key later replaces no task.
func (p *StackPlan) applyRunOnce(v *state.View, names []string) {
	p.spec.Services = slices.Clone(p.spec.Services)
	for i := range p.spec.Services {
		s := &p.spec.Services[i]
		old := v.ServiceByName(s.Name)
		hasBeenRestarting := old != nil && !converge.RunsOnce(&old.Spec)
		if !slices.Contains(names, s.Name) || hasBeenRestarting || !mayRunOnce(v, s) {
			continue
		}
		labels := map[string]string{stackspec.RunOnceLabel: "true"}
		maps.Copy(labels, s.Labels)
		s.Labels = labels
		s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionOnFailure, MaxAttempts: new(uint64(0))}
	}
}

func mayRunOnce(v *state.View, s *stackspec.Service) bool {
	proposed := &state.Service{Spec: s.ServiceSpec}
	proposed.ReplaceSettings(s.Settings)
	routes, _, err := query.WantedRoutes(v, proposed)
	isReachable := len(routes) > 0 || err != nil || len(s.Endpoints) > 0
	isWatched := query.Deref(s.Run).Probes != nil || proposed.AutoscalePolicy().Applies()
	return s.Mode.Replicated != nil && s.TaskTemplate.RestartPolicy == nil && !isReachable && !isWatched
}
