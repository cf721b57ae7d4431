package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/jobspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/cron"
	"shoal/raftstore/state"
)

const fixStopRun = "an update does not change an active run; stop it: shoal job stop "

// explainRuns explains a job whose tasks belong to runs.
func explainRuns(v *state.View, s *state.Service, now time.Time) finding {
	job, runs := cron.Describe(v, s, now), cron.History(v, s, now)
	why := finding{Kind: "service", ID: s.ID, Name: s.Spec.Name, State: "idle", DesiredState: "complete"}
	if job.Policy.Scheduled() {
		why.DesiredState = "scheduled"
		why.Evidence = append(why.Evidence, "schedule: "+job.Policy.String())
	}
	for _, r := range runs[:min(len(runs), 3)] {
		why.Evidence = append(why.Evidence, describeRun(r))
	}
	switch missing := control.MissingPredecessor(v, s); {
	case missing != "":
		why.Cause = "it runs after job " + missing + ", which no longer exists"
		why.fix("create that job again, or change the schedule of " + s.Spec.Name)
	case job.Paused && job.Policy.Paused:
		why.State, why.Cause = "paused", "the schedule has the option paused"
	case job.Paused:
		why.State, why.Cause = "paused", "the schedule is paused"
		why.fix("shoal job resume " + s.Spec.Name)
	case len(job.Policy.Predecessors()) > 0:
		explainPredecessors(v, s, &why)
	case job.Policy.IsManual():
		why.Cause = "the job runs only with 'shoal job run'"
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
		explainSkips(job, runs, &why)
	case i >= 0 && runs[i].State == jobspec.Failed:
		why.Cause = fmt.Sprintf("the last run failed: %s; %s", runs[i].Message, why.Cause)
		explainFailedRun(v, s, runs[i], now, &why)
	case job.Last != nil:
		why.Cause = fmt.Sprintf("the last run %s; %s", job.Last.State, why.Cause)
	}
	return why
}

// explainFailedRun points to the logs of a run, or to what kept its containers from starting.
func explainFailedRun(v *state.View, s *state.Service, r jobspec.Run, now time.Time, why *finding) {
	last := func(match func(*state.Task) bool) *state.Task {
		return newest(v, s, func(t *state.Task) bool { return t.JobIteration != nil && t.JobIteration.Index == r.Number && match(t) })
	}
	why.about = last(func(t *state.Task) bool { return t.Status.State == taskstate.Failed })
	if last(started) != nil {
		why.fix(fmt.Sprintf("read its output: shoal job logs %s %.12s", s.Spec.Name, r.ID))
		return
	}
	why.Evidence = append(why.Evidence, "no container of the last run started")
	if t := last(func(t *state.Task) bool {
		return t.Status.State == taskstate.Rejected || t.Status.State == taskstate.Failed
	}); t != nil {
		unstarted := *t
		unstarted.Status.ExitCode = 0 // the remedy for an exit code is to read the logs
		why.fix(remedy(v, &unstarted, query.HostnameOf(v, t.NodeID)))
	} else if last(func(t *state.Task) bool { return t.NodeID != "" }) == nil {
		explainRefusals(v, &state.Task{ServiceID: s.ID, Revision: s.Revision}, now, why)
	}
}

// started reports whether a task's container can have written output.
func started(t *state.Task) bool {
	return t.Status.ContainerID != "" && t.Status.State != taskstate.Rejected && t.Status.Reason != taskstate.ReasonStartFailed
}

// explainSkips adds how to end a run that causes later ones to be skipped.
func explainSkips(job jobspec.Job, runs []jobspec.Run, why *finding) {
	i := slices.IndexFunc(runs, func(r jobspec.Run) bool { return r.State == jobspec.Running })
	if i < 0 || runs[0].State != jobspec.Skipped || runs[0].CreatedAt.Before(runs[i].StartedAt) {
		return
	}
	if query.Deref(job.Policy).Overlap == jobspec.Allow { // a limit or a quota has no room for more
		why.Cause += "; the last run was skipped: " + runs[0].Message
		return
	}
	why.Cause += fmt.Sprintf("; runs are skipped until run %.12s ends, which started at %s", runs[i].ID, runs[i].StartedAt.Format(time.RFC3339))
	if !slices.Contains(why.Fixes, fixStopRun+job.Name) {
		why.fix("if the run hangs, stop it: shoal job stop " + job.Name)
	}
	if job.Policy != nil && job.Policy.Deadline == 0 {
		why.fix("limit the duration of later runs: add a deadline, such as deadline=1h, to the schedule or to x-job")
	}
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
	switch {
	case worst != nil:
		why.causedBy(explainTask(v, worst, now))
	case query.ServiceStatus(v, s).RunningTasks > 0:
		why.Cause = "a run is in progress; " + why.Cause
		return
	case s.Spec.Mode.GlobalJob != nil:
		why.Cause = "a run is active but has no tasks: no node is ready, active and meets the constraints; " + why.Cause
		for r := range v.JobRuns(s.ID) {
			if r.Status.State == jobspec.Running {
				explainRefusals(v, &state.Task{ServiceID: s.ID, Revision: r.Revision}, now, why)
				break
			}
		}
	default:
		why.Cause = "a run is active but has no tasks: no node is eligible, or max-concurrent is 0; " + why.Cause
		return
	}
	if len(why.Fixes) > 0 {
		why.fix(fixStopRun + s.Spec.Name)
	}
}

func explainPredecessors(v *state.View, s *state.Service, why *finding) {
	awaited := cron.Awaited(v, s)
	why.Cause = "the next run follows a success of " + strings.Join(awaited, " and ")
	for _, name := range awaited {
		before := v.ServiceByName(name)
		if before != nil && query.Deref(v.Job(before.ID)).Last.State == jobspec.Failed {
			why.Evidence = append(why.Evidence, "the last run of "+name+" has failed")
			why.fix("shoal job run " + name)
		}
	}
}
