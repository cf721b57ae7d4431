package explain

import (
	"fmt"
	"slices"
	"time"

	"shoal/api"
	"shoal/api/jobspec"
	"shoal/internal/taskstate"
	"shoal/manager/cron"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// explainRuns explains a job whose tasks belong to runs.
func explainRuns(v *state.View, s *state.Service, now time.Time) finding {
	job, runs := cron.Describe(v, s, now), cron.History(v, s, now)
	why := finding{Why: api.Why{Kind: "service", ID: s.ID, Name: s.Spec.Name, State: "idle", DesiredState: "complete"}}
	if job.Policy.Scheduled() {
		why.DesiredState = "scheduled"
		why.Evidence = append(why.Evidence, "schedule: "+job.Policy.String())
	}
	for _, r := range runs[:min(len(runs), 3)] {
		why.Evidence = append(why.Evidence, describeRun(r))
	}
	switch {
	case job.Paused && job.Policy.Paused:
		why.State, why.Cause = "paused", "the schedule has the option paused"
	case job.Paused:
		why.State, why.Cause = "paused", "the schedule is paused"
		why.fix("shoal job resume " + s.Spec.Name)
	case job.Policy.Scheduled():
		why.Cause = "the next run is at " + job.NextRun.Format(time.RFC3339)
	default:
		why.Cause = "the job runs when it is updated, or with 'shoal job run'"
	}
	i := slices.IndexFunc(runs, func(r jobspec.Run) bool { return !r.StartedAt.IsZero() })
	switch {
	case job.Active > 0:
		why.State = fmt.Sprintf("active runs: %d", job.Active)
		explainActiveRuns(v, s, now, &why)
	case i >= 0 && runs[i].State == jobspec.Failed:
		why.Cause = fmt.Sprintf("the last run failed: %s; %s", runs[i].Message, why.Cause)
		why.about = newest(v, s, func(t *state.Task) bool {
			return t.Status.State == taskstate.Failed && t.JobIteration != nil && t.JobIteration.Index == runs[i].Number
		})
		why.fix(fmt.Sprintf("read its output: shoal job logs %s %.12s", s.Spec.Name, runs[i].ID))
	case job.Last != nil:
		why.Cause = fmt.Sprintf("the last run %s; %s", job.Last.State, why.Cause)
	}
	return why
}

func describeRun(r jobspec.Run) string {
	text := fmt.Sprintf("run %.12s of %s: %s", r.ID, r.CreatedAt.Format(time.RFC3339), r.State)
	if r.Message != "" {
		text += ": " + r.Message
	}
	return text
}

// explainActiveRuns explains the task that is furthest from running, if there is one.
func explainActiveRuns(v *state.View, s *state.Service, now time.Time, why *finding) {
	var worst *state.Task
	for t := range v.TasksOfService(s.ID) {
		if t.Desired <= taskstate.Complete && t.Status.State < taskstate.Running && (worst == nil || trouble(t) > trouble(worst)) {
			worst = t
		}
	}
	if worst == nil {
		if query.ServiceStatus(v, s).RunningTasks == 0 {
			why.Cause = "a run is active but has no tasks: no node is eligible, or max-concurrent is 0; " + why.Cause
		} else {
			why.Cause = "a run is in progress; " + why.Cause
		}
		return
	}
	inner := explainTask(v, worst, now)
	why.Cause = fmt.Sprintf("task %s: %s", inner.Name, inner.Cause)
	why.Evidence, why.Fixes = append(why.Evidence, inner.Evidence...), inner.Fixes
	why.RetryAt, why.about = inner.RetryAt, inner.about
	if len(why.Fixes) > 0 {
		why.fix("an update does not change an active run; stop it: shoal job stop " + s.Spec.Name)
	}
}
