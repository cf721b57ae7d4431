package problem

import (
	"time"

	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// exitedServices finds the services that run once by default, but may be workers that expect a restart.
func exitedServices(f facts) (found []condition) {
	for s := range activeServices(f.view) {
		if s.Spec.Labels[stackspec.RunOnceLabel] == "" || !hasFinished(f, s) || hasReadyTask(f.view, s) {
			continue
		}
		if last := lastTaskOf(f.view, s); last.Status.State == taskstate.Complete && isAfterDeploy(f.view, stackOf(s), last.UpdatedAt) {
			found = append(found, condition{
				key: "exited/" + s.ID, object: serviceObject(s), stack: stackOf(s),
				summary: "service " + s.Spec.Name + " has exited with 0, and is not restarted",
				cause:   `its compose file has no restart key: add "restart: always" if it is a worker, or "restart: on-failure" if it is done`,
				fix:     "shoal deploy " + stackOf(s) + " # after adding the key",
			})
		}
	}
	return found
}

func lastTaskOf(v *state.View, s *state.Service) (last state.Task) {
	for t := range v.TasksOfService(s.ID) {
		if t.CreatedAt.After(last.CreatedAt) {
			last = *t
		}
	}
	return last
}

// isAfterDeploy reports whether the deploy that had begun last at a time had also ended by then.
func isAfterDeploy(v *state.View, stack string, at time.Time) bool {
	var last *state.StackRevision
	for r := range v.StackRevisions(stack) {
		if r.CreatedAt.Before(at) {
			last = r
		}
	}
	return query.Deref(last).Outcome != "" && last.EndedAt.Before(at)
}
