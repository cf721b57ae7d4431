package deploy

import (
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// isEarlierJob reports whether a Job without a schedule was translated at feature level 2. It must
// not run again only because the same manifest now gives another spec.
func (p *StackPlan) isEarlierJob(s *state.Service) bool {
	return query.IsJob(s.Spec.Mode) && !p.base.JobPolicy(s).Scheduled() &&
		query.Deref(p.base.RunOf(s)).MainName != "" && s.Spec.TaskTemplate.ContainerSpec.Healthcheck == nil
}

// asEarlierJob removes the lifecycle of pods, and the setting that turns off the images' health checks.
func asEarlierJob(s stackspec.Service) stackspec.Service {
	s, _ = stackspec.PlainPod(s) // copies the containers
	main := *s.TaskTemplate.ContainerSpec
	main.Healthcheck, s.TaskTemplate.ContainerSpec = nil, &main
	for _, containers := range [][]runspec.Container{s.Run.InitContainers, s.Run.Sidecars} {
		for i := range containers {
			containers[i].Spec.Healthcheck = nil
		}
	}
	return s
}
