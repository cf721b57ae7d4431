package cron

import (
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// observe returns a planner whose runs are up to date. For a job without a policy,
// they include the iteration that runs as in Docker Swarm, which is not stored.
func observe(v *state.View, s *state.Service, now time.Time) *planner {
	p := newPlanner(v, s, now)
	if v.IterationClaimed(s) {
		return p
	}
	p.claimIteration()
	if !p.policy.IsZero() {
		return p
	}
	r := p.runs[len(p.runs)-1]
	if r.Status.State == jobspec.Queued { // it has no tasks, but waits for nothing
		r.CreatedAt, r.Status = s.UpdatedAt, jobspec.Status{State: jobspec.Running, StartedAt: s.UpdatedAt}
	}
	if p.finishRuns(); !r.Status.State.Active() {
		r.Status.FinishedAt = r.Status.StartedAt
		if tasks := p.tasks[r.Number]; len(tasks) > 0 {
			r.Status.FinishedAt = tasks[len(tasks)-1].UpdatedAt
		}
		p.job.Last = r.Status
	}
	return p
}

func stoppedError(s *state.Service) error {
	return apierr.Conflict(`job %s is stopped with its stack: run "shoal stack start %s" first`, s.Spec.Name, s.Spec.Labels[stackspec.Label])
}

// PlanRun creates a run now, even if the job is paused. The overlap policy applies.
func PlanRun(v *state.View, s *state.Service, runID string, now time.Time) ([]state.Change, jobspec.Run, error) {
	if s.Stopped {
		return nil, jobspec.Run{}, stoppedError(s)
	}
	p := observe(v, s, now)
	p.finishRuns()
	if reason := p.admit(p.active()); reason != "" {
		return nil, jobspec.Run{}, apierr.Conflict("cannot run job %s: %s; wait for it, or use 'shoal job stop %[1]s'", s.Spec.Name, reason)
	}
	r := p.create(runID, jobspec.ByUser, p.job.NextNumber)
	changes := p.changes()
	if !p.policy.Scheduled() { // service lists and dependencies follow the current iteration
		next := *s
		next.JobStatus = &swarm.JobStatus{JobIteration: swarm.Version{Index: r.Number}, LastExecution: p.now}
		changes = append(changes, state.Put(&next))
	}
	return changes, p.describeRun(r), nil
}

// PlanStop stops the run that ref names, or all active runs if it is empty.
func PlanStop(v *state.View, s *state.Service, ref string, now time.Time) ([]state.Change, error) {
	p := observe(v, s, now)
	runs := p.active()
	if ref != "" {
		r, err := p.find(ref)
		if err != nil || !r.Status.State.Active() {
			return nil, err
		}
		runs = []*state.JobRun{r}
	}
	if len(runs) == 0 {
		return nil, nil
	}
	for _, r := range runs {
		p.finish(r, jobspec.Stopped, "stopped by a user")
	}
	return p.changes(), nil
}

// PlanPause pauses or resumes a schedule. Active runs continue.
func PlanPause(v *state.View, s *state.Service, paused bool, now time.Time) ([]state.Change, error) {
	p := newPlanner(v, s, now)
	switch {
	case !p.policy.Scheduled() && (paused || !p.job.Paused):
		return nil, apierr.Conflict("job %s has no schedule: add one with 'shoal service update --schedule'", s.Spec.Name)
	case !paused && s.Stopped:
		return nil, stoppedError(s)
	case !paused && p.policy.Paused:
		return nil, apierr.Conflict("the schedule of job %s has the option paused: remove it from the compose file, label or --schedule", s.Spec.Name)
	}
	p.job.Paused = paused
	p.followSchedule()
	return p.changes(), nil
}

// PlanSkip passes over the current iteration of a job, which then counts as succeeded.
func PlanSkip(v *state.View, s *state.Service, now time.Time) []state.Change {
	p := newPlanner(v, s, now)
	p.stopActive("the stack was rolled back")
	p.job.NextNumber = max(p.job.NextNumber, s.Iteration()+1)
	return p.changes()
}
