package orchestrator

import (
	"fmt"
	"maps"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/manager/task/orchestrator/restart"
	"shoal/raftstore/state"
)

// runs plans a job whose iterations may belong to runs, several of which can be
// active at once. Package cron decides when a run starts and ends.
func (p *planner) runs(slots []*slot) {
	byNumber := map[uint64][]*slot{}
	for _, s := range slots {
		parts := map[uint64]*slot{}
		for _, t := range s.tasks {
			var number uint64
			if t.JobIteration != nil {
				number = t.JobIteration.Index
			}
			if parts[number] == nil {
				parts[number] = &slot{number: s.number, node: s.node}
				byNumber[number] = append(byNumber[number], parts[number])
			}
			parts[number].tasks = append(parts[number].tasks, t)
		}
	}
	for r := range p.view.JobRuns(p.svc.ID) {
		if r.Status.State == jobspec.Running {
			p.advance(r, byNumber[r.Number])
		} else {
			p.halt(byNumber[r.Number])
		}
		delete(byNumber, r.Number)
	}
	if current := p.svc.Iteration(); !p.view.IterationClaimed(p.svc) {
		if p.view.JobPolicy(p.svc) == nil { // otherwise it is about to be claimed
			p.job(byNumber[current])
		}
		delete(byNumber, current)
	}
	for _, number := range slices.Sorted(maps.Keys(byNumber)) {
		p.remove(byNumber[number])
	}
}

// advance plans a run as if the service were still at the run's revision.
func (p *planner) advance(r *state.JobRun, slots []*slot) {
	defer p.use(p.svc, nil)
	if p.pin(r) {
		p.job(slots)
	}
}

// pin sets the planner to the revision of a run, and reports whether that exists.
func (p *planner) pin(r *state.JobRun) bool {
	revision := p.view.Revision(r.ServiceID, r.Revision)
	if revision == nil {
		return false // the reaper keeps it while the run is active
	}
	pinned := *p.svc
	pinned.Spec, pinned.Revision, pinned.RegistryAuth = revision.Spec, revision.Number, revision.RegistryAuth
	pinned.JobStatus = &swarm.JobStatus{JobIteration: swarm.Version{Index: r.Number}}
	p.use(&pinned, r)
	return true
}

func (p *planner) use(s *state.Service, r *state.JobRun) {
	p.svc, p.run, p.constraints = s, r, parse(s.Spec.TaskTemplate.Placement)
	clear(p.specs)
}

// halt stops the remaining tasks of finished slots. They are kept for their logs.
func (p *planner) halt(slots []*slot) {
	for _, s := range slots {
		p.desireAll(s, taskstate.Shutdown, func(t *state.Task) bool { return t.Status.State != taskstate.Complete })
	}
}

// restartWanted reports whether t, the newest task of its slot, may be replaced.
// In a run, the retries take the place of the restart policy.
func (p *planner) restartWanted(t *state.Task) bool {
	switch {
	case p.run == nil:
		return restart.Wanted(p.svc.Spec.TaskTemplate.RestartPolicy, t)
	case restart.Ended(t):
		return t.Status.State != taskstate.Complete && t.Restarts.Count < uint64(p.run.Retries) //nolint:gosec // not negative
	}
	return !p.run.AtMostOnce
}

// nextRestart decides on the replacement of t, which has ended.
func (p *planner) nextRestart(t *state.Task, revision uint64) restart.Decision {
	switch {
	case p.run == nil:
		return restart.Next(p.svc.Spec.TaskTemplate.RestartPolicy, t, revision, p.now)
	case !p.restartWanted(t):
		return restart.Decision{}
	case !restart.Ended(t):
		return restart.Decision{Restart: true, Restarts: t.Restarts}
	}
	retry := t.Restarts.Count + 1
	delay := backoff.Step(p.run.Backoff, p.run.MaxBackoff, int(t.Restarts.Count)) //nolint:gosec // below Retries
	if restart.Early(t) {
		delay = 0 // t has waited for its own delay
	}
	return restart.Decision{
		Restart: true, StartAfter: p.now.Add(delay), Restarts: state.Restarts{Count: retry},
		Reason: fmt.Sprintf("retry %d of %d in %v: %s", retry, p.run.Retries, delay, t.Status.Err),
	}
}
