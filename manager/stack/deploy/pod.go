package deploy

import (
	"slices"

	"shoal/api/assignment"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// gatePods leaves out the lifecycle of pods while a node cannot honor it. Manifests ask for it
// implicitly, so it must not keep tasks off an older node, which may have their volumes.
func (p *StackPlan) gatePods() {
	if p.everyNodeHas(assignment.RunCapabilities(&runspec.Spec{Pod: true})[0]) {
		return
	}
	p.spec.Services = slices.Clone(p.spec.Services)
	for i, s := range p.spec.Services {
		if old := p.base.ServiceByName(s.Name); old != nil && query.Deref(p.base.RunOf(old)).Pod {
			continue // an older node that joins later replaces no task
		}
		plain, warnings := stackspec.PlainPod(s)
		p.spec.Services[i], p.Out.Warnings = plain, append(p.Out.Warnings, warnings...)
	}
}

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
