package orchestrator

import (
	"slices"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// job brings the current run of a job forward: its iteration. Tasks of earlier
// ones go; a task that has failed is restarted as the policy says, one that is
// complete is left alone. A slot that the policy gives up stays unfinished,
// and the job with it.
func (p *planner) job(slots []*slot) {
	var current []*slot
	iteration := p.svc.Iteration()
	earlier := func(t *state.Task) bool { return t.JobIteration == nil || t.JobIteration.Index != iteration }
	for _, s := range slots {
		p.desireAll(s, taskstate.Remove, earlier)
		s.tasks = slices.DeleteFunc(s.tasks, earlier)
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
		switch {
		case p.full():
			return
		case s.complete():
			p.halt([]*slot{s})
		default:
			p.settle(s)
		}
	}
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
	concurrent = min(concurrent, active+fillable(slots))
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
