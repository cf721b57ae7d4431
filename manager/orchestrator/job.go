package orchestrator

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/taskstate"
	"shoal/raftstore/state"
)

// job brings the current run of a job forward: its iteration. Tasks of earlier
// ones go; a task that has failed is restarted as the policy says, one that is
// complete is left alone. A slot that the policy gives up stays unfinished,
// and the job with it.
func (p *planner) job(slots []*slot) {
	var current []*slot
	for _, s := range slots {
		p.forgetRuns(s)
		if len(s.tasks) > 0 {
			current = append(current, s)
		}
	}
	if p.more {
		return
	}
	if p.svc.Spec.Mode.GlobalJob != nil {
		p.settleRuns(p.global(current))
		return
	}
	p.settleRuns(current) // what it gives up makes room for others
	p.replicatedJob(current)
}

// settleRuns is settle for slots of a job. Once a slot is complete, nothing else
// has to run there.
func (p *planner) settleRuns(slots []*slot) {
	for _, s := range slots {
		if p.full() {
			return
		}
		if !s.complete() {
			p.settle(s)
			continue
		}
		for _, t := range slices.Clone(s.tasks) {
			if t.Status.State != taskstate.Complete && wanted(t) {
				p.desire(s, t, taskstate.Shutdown)
			}
		}
	}
}

// forgetRuns has the tasks of earlier iterations removed, and takes them out of
// the slot.
func (p *planner) forgetRuns(s *slot) {
	now := p.iteration()
	of := func(t *state.Task) bool { return t.JobIteration != nil && t.JobIteration.Index == now.Index }
	for _, t := range slices.Clone(s.tasks) {
		if of(t) {
			continue
		}
		if t.Desired < taskstate.Remove && p.full() {
			return
		}
		p.desire(s, t, taskstate.Remove)
	}
	s.tasks = slices.DeleteFunc(s.tasks, func(t *state.Task) bool { return !of(t) })
}

// iteration is the job's current run.
func (p *planner) iteration() *swarm.Version {
	if p.svc.JobStatus == nil {
		return &swarm.Version{}
	}
	return &swarm.Version{Index: p.svc.JobStatus.JobIteration.Index}
}

// complete reports whether a task of the slot has done its work.
func (s *slot) complete() bool {
	return slices.ContainsFunc(s.tasks, func(t *state.Task) bool { return t.Status.State == taskstate.Complete })
}

// replicatedJob starts as many tasks as may run at once, as long as there are
// slots without one. Slots count from 0.
func (p *planner) replicatedJob(slots []*slot) {
	spec := p.svc.Spec.Mode.ReplicatedJob
	concurrent, total := 1, 1
	if n := spec.MaxConcurrent; n != nil {
		concurrent, total = int(*n), int(*n) //nolint:gosec // the API bounds it
	}
	if n := spec.TotalCompletions; n != nil {
		total = int(*n) //nolint:gosec // the API bounds it
	}
	taken, active := map[int]bool{}, 0
	for _, s := range slots {
		taken[s.number] = true
		if s.wanted() && !s.complete() {
			active++
		}
	}
	for number := 0; number < total && active < concurrent; number++ {
		if taken[number] {
			continue
		}
		if p.full() {
			return
		}
		p.fill(&slot{number: number})
		active++
	}
}
