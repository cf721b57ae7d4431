package stackspec

import (
	"slices"

	"shoal/api/runspec"
)

// PlainPod returns s for workers that lack the lifecycle of pods, and a warning for each difference.
func PlainPod(s Service) (_ Service, warnings []string) {
	if s.Run == nil {
		return s, nil
	}
	warn := func(differs bool, text string) bool {
		if differs {
			warnings = append(warnings, "service "+s.Name+": "+text+"; upgrade all nodes, run 'shoal cluster finalize' and deploy again")
		}
		return differs
	}
	run := *s.Run
	early := len(run.StartOrder) - len(run.InitContainers)
	warn(run.Pod, "if one container fails, all restart with empty emptyDir volumes")
	warn(early > 0, "sidecars start after the main container")
	warn(run.Pod && s.Mode.ReplicatedJob != nil && len(run.Sidecars) > early, "the job succeeds when its first container does, and kills the others")
	plain := func(env []runspec.EnvVar) []runspec.EnvVar {
		return slices.DeleteFunc(slices.Clone(env), func(v runspec.EnvVar) bool { return warn(v.Capacity != nil, "variable "+v.Name+" is not set") })
	}
	run.Pod, run.StartOrder, run.Env = false, nil, plain(run.Env)
	run.InitContainers, run.Sidecars = slices.Clone(run.InitContainers), slices.Clone(run.Sidecars)
	for _, containers := range [][]runspec.Container{run.InitContainers, run.Sidecars} {
		for i := range containers {
			containers[i].Env = plain(containers[i].Env)
		}
	}
	s.Run = &run
	return s, warnings
}
