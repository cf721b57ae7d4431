package explain

import (
	"cmp"
	"fmt"
	"slices"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// Stack explains a stack by its service with the most serious problem, for which it calls whyService.
func Stack(stack stackspec.Stack, whyService func(id string) (api.Why, error)) (why api.Why, err error) {
	var evidence []string
	for _, s := range stack.Services {
		evidence = append(evidence, "service "+s.Name+": "+taskSummary(s))
	}
	worst := slices.IndexFunc(stack.Services, func(s stackspec.Progress) bool { return s.Failed })
	if worst < 0 {
		worst = slices.IndexFunc(stack.Services, func(s stackspec.Progress) bool { return !s.Converged })
	}
	switch {
	case worst >= 0:
		why, err = whyService(stack.Services[worst].ID)
		why.Cause = "service " + why.Name + ": " + why.Cause
		if stack.Message != "" {
			why.Evidence = append(why.Evidence, stack.Message)
		}
	case len(stack.Services) == 0:
		why.Cause = cmp.Or(stack.Message, "the stack has no services")
	default:
		why.Cause = cmp.Or(stack.Message, "all services have converged")
	}
	return api.Why{
		Kind: "stack", Name: stack.Name, State: string(stack.Phase),
		Cause: why.Cause, Evidence: append(why.Evidence, query.Bounded(evidence)...),
		Fix: why.Fix, Fixes: why.Fixes, RetryAt: why.RetryAt, Container: why.Container,
	}, err
}

// taskSummary counts the running tasks, unless it is right that none runs.
func taskSummary(s stackspec.Progress) string {
	hasNoWork := s.Converged && s.Running == 0 && s.Desired > 0 // a job between its runs, or after its only one
	switch {
	case s.Sleeping:
		return "sleeping"
	case hasNoWork:
		return "idle"
	}
	return fmt.Sprintf("%d of %d running", s.Running, s.Desired)
}

func explainStopped(v *state.View, s *state.Service) finding {
	why := finding{Why: api.Why{Kind: "service", ID: s.ID, Name: s.Spec.Name, State: "stopped", DesiredState: "stopped", Cause: "its stack is stopped"}}
	if query.MayRun(v, s.ID) {
		why.State = "stopping"
		why.Cause += "; its tasks end after those of the services that need it"
	}
	why.fix("shoal stack start " + s.Spec.Labels[stackspec.Label])
	return why
}
