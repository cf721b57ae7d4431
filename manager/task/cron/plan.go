package cron

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/internal/id"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// planner plans one job on one view. It works on copies of the job and its runs.
type planner struct {
	view    *state.View
	service *state.Service
	policy  jobspec.Policy // zero if the job has none
	now     time.Time

	job     state.Job
	runs    []*state.JobRun          // oldest first
	tasks   map[uint64][]*state.Task // by run number, oldest first
	edited  map[string]bool          // by run ID
	deleted []state.Change
	due     time.Time

	quotas Admitter // nil in requests, which the API admits
}

func newPlanner(v *state.View, s *state.Service, now time.Time) *planner {
	p := &planner{
		view: v, service: s, now: now.Round(0).UTC(), job: state.Job{ServiceID: s.ID},
		tasks: map[uint64][]*state.Task{}, edited: map[string]bool{},
	}
	if policy := v.JobPolicy(s); policy != nil {
		p.policy = *policy
	}
	if j := v.Job(s.ID); j != nil {
		p.job = *j
	}
	for r := range v.JobRuns(s.ID) {
		p.runs = append(p.runs, new(*r))
	}
	for t := range v.TasksOfService(s.ID) {
		if t.JobIteration != nil {
			p.tasks[t.JobIteration.Index] = append(p.tasks[t.JobIteration.Index], t)
		}
	}
	for _, tasks := range p.tasks {
		slices.SortStableFunc(tasks, func(a, b *state.Task) int { return a.CreatedAt.Compare(b.CreatedAt) })
	}
	return p
}

func (p *planner) reconcile() error {
	p.prune() // first, so that every result is stored once and produces an event
	if !p.policy.IsZero() {
		p.claimIteration()
	} else if !p.view.IterationClaimed(p.service) {
		p.stopActive("the service was updated")
	}
	p.finishRuns()
	if p.service.Stopped {
		p.stopActive("the stack was stopped")
	}
	if err := p.fire(); err != nil {
		return err
	}
	p.startQueued()
	return nil
}

func (p *planner) changes() []state.Change {
	changes := p.deleted
	for _, r := range p.runs {
		if p.edited[r.ID] {
			changes = append(changes, state.Put(r))
		}
	}
	if old := p.view.Job(p.service.ID); old == nil || *old != p.job {
		changes = append(changes, state.Put(&p.job))
	}
	return changes
}

// reached reports whether at has passed, and otherwise plans the job again then.
func (p *planner) reached(at time.Time) bool {
	if p.now.Before(at) {
		p.due = controller.Earlier(p.due, at)
		return false
	}
	return true
}

// claimIteration gives the service's own job iteration a run. With a schedule,
// that is only needed for tasks from before the schedule was added.
func (p *planner) claimIteration() {
	number := p.service.Iteration()
	if number < p.job.NextNumber {
		return
	}
	tasks := p.tasks[number]
	if !p.policy.Scheduled() {
		p.stopActive("the service was updated")
	} else if len(tasks) == 0 {
		p.job.NextNumber = number + 1
		return
	}
	r := p.create(runID(p.service.ID, "iteration", number), jobspec.ByDeploy, number)
	if len(tasks) > 0 {
		r.Revision, r.CreatedAt, r.Deadline = tasks[len(tasks)-1].Revision, tasks[0].CreatedAt, 0
		r.Status = jobspec.Status{State: jobspec.Running, StartedAt: r.CreatedAt}
	}
}

func runID(serviceID, kind string, value any) string {
	sum := sha256.Sum256(fmt.Append(nil, serviceID, "/", kind, "/", value))
	return id.Base36(sum[:16], id.Length)
}

// create adds a queued run of the current revision.
func (p *planner) create(runID string, trigger jobspec.Trigger, number uint64) *state.JobRun {
	r := &state.JobRun{
		ID: runID, ServiceID: p.service.ID, Number: number, Revision: p.service.Revision, Trigger: trigger,
		Backoff: cmp.Or(p.policy.Backoff, jobspec.DefaultBackoff), Deadline: p.policy.Deadline,
		Status: jobspec.Status{State: jobspec.Queued},
	}
	restart := cmp.Or(p.service.Spec.TaskTemplate.RestartPolicy, &swarm.RestartPolicy{})
	never := restart.Condition == swarm.RestartPolicyConditionNone
	if p.policy.Retries != nil {
		r.Retries = *p.policy.Retries
	} else if restart.MaxAttempts != nil && !never {
		r.Retries = int(min(*restart.MaxAttempts, jobspec.MaxRetries)) //nolint:gosec // bounded
	}
	r.SharedRetries = p.policy.SharedRetries
	r.AtMostOnce = never && r.Retries == 0
	r.MaxBackoff = cmp.Or(p.policy.MaxBackoff, max(r.Backoff, jobspec.DefaultMaxBackoff))
	r.CreatedAt = p.now // as the update will stamp it
	p.runs, p.edited[r.ID], p.job.NextNumber = append(p.runs, r), true, number+1
	return r
}

func (p *planner) finish(r *state.JobRun, result jobspec.State, message string) {
	r.Status.State, r.Status.Message, r.Status.FinishedAt = result, message, p.now
	p.edited[r.ID] = true
	if !r.Status.StartedAt.IsZero() {
		p.job.Last, p.job.LastNumber = r.Status, r.Number
	}
}

// in returns the runs that are in one of the states.
func (p *planner) in(states ...jobspec.State) (runs []*state.JobRun) {
	for _, r := range p.runs {
		if slices.Contains(states, r.Status.State) {
			runs = append(runs, r)
		}
	}
	return runs
}

func (p *planner) active() []*state.JobRun { return p.in(jobspec.Queued, jobspec.Running) }

func (p *planner) stopActive(reason string) {
	for _, r := range p.active() {
		p.finish(r, jobspec.Stopped, reason)
	}
}

// manualGrace keeps a manual run whatever the limits are, so that the client that
// waits for it can read its result and its logs.
const manualGrace = time.Minute

// prune deletes finished runs beyond the history limits or the TTL. Runs that never
// started are counted separately, so that they do not displace the logs of failures.
func (p *planner) prune() {
	keepFailed := *cmp.Or(p.policy.KeepFailed, new(jobspec.DefaultKeepFailed))
	p.trim(p.in(jobspec.Succeeded), *cmp.Or(p.policy.KeepOK, new(jobspec.DefaultKeepOK)))
	p.trim(p.in(jobspec.Failed, jobspec.Stopped), keepFailed)
	p.trim(p.in(jobspec.Skipped, jobspec.Missed), keepFailed)
}

func (p *planner) trim(runs []*state.JobRun, keep int) {
	for i, r := range runs {
		expired := i < len(runs)-keep || p.policy.TTL > 0 && p.reached(r.Status.FinishedAt.Add(p.policy.TTL))
		if expired && (r.Trigger != jobspec.ByUser || p.reached(r.Status.FinishedAt.Add(manualGrace))) {
			p.deleted = append(p.deleted, state.Delete(state.KindJobRun, r.ID))
		}
	}
}
