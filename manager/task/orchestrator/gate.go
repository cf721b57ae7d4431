package orchestrator

import (
	"cmp"
	"slices"
	"time"

	"shoal/core/taskstate"
	"shoal/manager/task/orchestrator/depend"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// Reason names the gate that a task waits at.
type Reason int

// The reasons.
const (
	NoWait Reason = iota
	WaitDelay
	WaitOrdinal
	WaitBudget
	WaitDependency
	WaitVolume
	WaitPrevious
	WaitClient
	WaitRecreate
	WaitRestore
	WaitSnapshot
	WaitBaseline
)

// Wait is why a gate is closed. The zero value is an open gate.
type Wait struct {
	Reason     Reason
	Task       *state.Task        // that must stop first, for WaitOrdinal, WaitVolume, WaitPrevious and WaitRecreate
	Budget     *disruption.Status // for WaitBudget
	Dependency *depend.Wait       // for WaitDependency
}

// gate is one condition for starting or stopping the tasks of a slot. Each check may be nil.
// A check that time alone can open calls planner.wake; other causes belong in touched.
type gate struct {
	// start holds back a task that has not started.
	start func(p *planner, s *slot, t *state.Task) Wait
	// handOver keeps the previous task of a stop-first update running, because next could not
	// start after it has stopped.
	handOver func(p *planner, s *slot, next *state.Task) Wait
	// stop keeps t running in an update or an eviction. next is its replacement, or nil.
	stop func(p *planner, s *slot, t, next *state.Task) Wait
}

// gates are asked in order, and the first that is closed is the reason that users see.
func gates() []gate {
	return []gate{
		{start: (*planner).awaitClient},
		{start: (*planner).awaitDelay},
		{start: (*planner).awaitBaseline},
		{start: (*planner).awaitOrdinal, handOver: (*planner).awaitDownOrdinal},
		{stop: (*planner).awaitBudget},
		{start: (*planner).awaitDependency, handOver: (*planner).awaitDependency},
		{start: (*planner).awaitVolume},
		{start: (*planner).awaitPrevious},
		{start: (*planner).awaitStranded},
		{start: (*planner).awaitRecreate},
		{start: (*planner).awaitRestore},
		{start: (*planner).awaitSnapshot, handOver: (*planner).awaitPrecopy}, // last, so that the snapshot has all earlier writes
	}
}

// checkStart returns why t may not start.
func (p *planner) checkStart(s *slot, t *state.Task) (w Wait) {
	for _, g := range gates() {
		if w.Reason == NoWait && g.start != nil {
			w = g.start(p, s, t)
		}
	}
	return w
}

// checkStop returns why t may not stop. handOver means that next, which may otherwise be nil, starts only afterwards.
func (p *planner) checkStop(s *slot, t, next *state.Task, handOver bool) (w Wait) {
	for _, g := range gates() {
		if w.Reason == NoWait && g.stop != nil {
			w = g.stop(p, s, t, next)
		}
		if w.Reason == NoWait && g.handOver != nil && handOver {
			w = g.handOver(p, s, next)
		}
	}
	return w
}

func (p *planner) mayStop(s *slot, t, next *state.Task) bool {
	return p.checkStop(s, t, next, false).Reason == NoWait
}

// WaitOf returns why the orchestrator does not start a task whose desired state is Ready.
func WaitOf(v *state.View, t *state.Task, now time.Time) Wait {
	p := newPlanner(v, t.ServiceID, now)
	if p.svc == nil || t.Desired != taskstate.Ready {
		return Wait{}
	}
	if status, ok := disruption.Of(v, p.svc); ok {
		p.disruption = &status
	}
	for r := range v.JobRuns(t.ServiceID) {
		if t.JobIteration != nil && t.JobIteration.Index == r.Number {
			p.pin(r)
		}
	}
	s := &slot{number: t.Slot}
	if isGlobal(p.svc) {
		s.node = t.NodeID
	}
	s.tasks = slices.DeleteFunc(slices.Collect(v.TasksOfSlot(t.ServiceID, t.Slot)), func(o *state.Task) bool {
		return !o.SameIteration(t) || p.svc.RoleOf(o) != p.svc.RoleOf(t) || s.node != "" && o.NodeID != s.node
	})
	var kept Wait // why the previous task keeps running
	if previous := p.awaitPrevious(s, t).Task; previous != nil && wanted(previous) {
		kept = p.checkStop(s, previous, t, true)
	}
	return cmp.Or(kept, p.checkStart(s, t))
}

// awaitTask closes a gate for as long as another task of the slot matches.
func (s *slot) awaitTask(reason Reason, t *state.Task, match func(*state.Task) bool) Wait {
	for _, o := range s.tasks {
		if o.ID != t.ID && match(o) {
			return Wait{Reason: reason, Task: o}
		}
	}
	return Wait{}
}

// awaitClient holds a one-off task until its client has attached, so that no output is lost.
func (p *planner) awaitClient(_ *slot, t *state.Task) Wait {
	if p.svc.OneOff.IsRun() && p.svc.OneOff.TaskID != t.ID {
		return Wait{Reason: WaitClient}
	}
	return Wait{}
}

// awaitDelay waits for the restart delay.
func (p *planner) awaitDelay(_ *slot, t *state.Task) Wait {
	if !p.now.Before(t.StartAfter) {
		return Wait{}
	}
	p.wake(t.StartAfter)
	return Wait{Reason: WaitDelay}
}

// awaitBaseline holds back a job or a new service while its deploy measures the old versions, which a migration may break.
func (p *planner) awaitBaseline(_ *slot, t *state.Task) Wait {
	due := update.AwaitsBaseline(p.view, p.svc, p.now)
	if due.IsZero() || p.dirty(t) {
		return Wait{}
	}
	p.wake(due)
	return Wait{Reason: WaitBaseline}
}

// awaitPrevious waits for an outdated task that still runs, and for a limited time for one that is stopping.
func (p *planner) awaitPrevious(s *slot, t *state.Task) Wait {
	return s.awaitTask(WaitPrevious, t, func(o *state.Task) bool {
		if !p.stopping(o) {
			isReplaced := wanted(o) && p.dirty(o) && !p.dirty(t)
			return isReplaced && !p.redundant(s, o, t) && !p.updatesStartFirst() && !p.overlaps(o, t)
		}
		asked := t.CreatedAt
		if o.UpdatedAt.After(asked) {
			asked = o.UpdatedAt
		}
		limit := asked.Add(p.stopLimit(o))
		if p.now.Before(limit) {
			p.wake(limit)
		}
		return p.now.Before(limit)
	})
}

// awaitRecreate waits, however long that takes, for the outdated tasks of all slots to end.
func (p *planner) awaitRecreate(_ *slot, t *state.Task) Wait {
	if !p.policy.Recreate || p.dirty(t) {
		return Wait{}
	}
	if p.recreate == nil {
		p.recreate = &Wait{}
		for o := range p.view.TasksOfService(p.svc.ID) {
			if p.live(o) && p.dirty(o) {
				p.recreate = &Wait{Reason: WaitRecreate, Task: o}
				break
			}
		}
	}
	return *p.recreate
}
