package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Stack explains a stack by its service with the most serious problem, for which it calls whyService.
func Stack(stack stackspec.Stack, whyService func(id string) (api.Why, error)) (why api.Why, err error) {
	var evidence []string
	for _, s := range stack.Services {
		evidence = append(evidence, "service "+s.Name+": "+taskSummary(s))
	}
	switch worst := worstService(stack.Services); {
	case worst >= 0:
		why, err = whyService(stack.Services[worst].ID)
		why.Cause = "service " + why.Name + ": " + why.Cause
		if stack.Message != "" { // the service's update and its history quote it
			why.Evidence = slices.DeleteFunc(why.Evidence, func(line string) bool { return strings.Contains(line, stack.Message) })
			why.Evidence = append(why.Evidence, stack.Message)
		}
	case len(stack.Services) == 0:
		why.Cause = cmp.Or(stack.Message, "the stack has no services")
	case stack.Phase == stackspec.RolledBack && stack.Message != "":
		why.Cause = "the rollback is complete: " + stack.Message
	default:
		why.Cause = cmp.Or(stack.Message, "all services have converged")
	}
	return api.Why{
		Kind: "stack", Name: stack.Name, State: string(stack.Phase),
		Cause: why.Cause, Evidence: append(why.Evidence, query.Bounded(evidence)...),
		Fix: why.Fix, Fixes: why.Fixes, RetryAt: why.RetryAt, Container: why.Container,
	}, err
}

// worstService returns the index of the service that is furthest from converging, or -1.
func worstService(services []stackspec.Progress) int {
	for _, matches := range []func(stackspec.Progress) bool{
		func(s stackspec.Progress) bool { return s.Failed },
		func(s stackspec.Progress) bool { return !s.Converged && !s.DownBefore && s.Running < s.Desired },
		func(s stackspec.Progress) bool { return !s.Converged },
	} {
		if i := slices.IndexFunc(services, matches); i >= 0 {
			return i
		}
	}
	return -1
}

// explainDeployWait adds why the deploy or rollback of a stack waits for a service whose tasks all run.
func explainDeployWait(v *state.View, s *state.Service, now time.Time, why *finding) {
	if s.Rollout.Pending() { // explainRollout describes it
		return
	}
	progress, _ := query.Judge(v, s, now)
	if progress.Converged || progress.Failed {
		return
	}
	switch query.Deref(v.Stack(s.Spec.Labels[stackspec.Label])).Phase {
	case stackspec.Deploying:
		why.Cause += ", but the deploy waits " + awaited(s, progress)
	case stackspec.RollingBack:
		why.Cause += ", but the rollback waits " + awaited(s, progress)
	default:
	}
}

// awaited completes "the deploy waits".
func awaited(s *state.Service, p stackspec.Progress) string {
	switch {
	case query.IsJob(s.Spec.Mode):
		return "for the job to complete"
	case p.Running < p.Desired:
		return "for the update: " + p.Message
	case p.Verdict.InDoubt():
		return "for the verdict on the new version: " + p.Message
	case s.ComparesResponses() && p.Verdict.Is(api.VerdictPending):
		return "until the responses of the new version have been checked"
	}
	return "until they have kept running for the monitor period"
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
	why := finding{Kind: "service", ID: s.ID, Name: s.Spec.Name, State: "stopped", DesiredState: "stopped", Cause: "its stack is stopped"}
	if query.MayRun(v, s.ID) {
		why.State = "stopping"
		why.Cause += "; its tasks end after those of the services that need it"
	}
	why.fix("shoal stack start " + s.Spec.Labels[stackspec.Label])
	return why
}
