package deploy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/internal/id"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/manager/task/orchestrator"
	"shoal/manager/task/orchestrator/update"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// maxRounds and maxPreviewed bound what it costs to foresee a deploy.
const (
	maxRounds    = 1000
	maxPreviewed = 5000 // tasks
)

// foresight is a cluster that goes on by itself: the plans of the loops decide on
// a draft of the state, and workers do at once whatever they are asked to.
type foresight struct {
	draft *state.Draft
	now   time.Time
	base  *state.View // before the deploy
	tasks int         // that were made
}

// Preview adds to a plan that is only told what changes in services, and which
// nodes their new tasks would get.
func (p *StackPlan) Preview() {
	f := &foresight{draft: state.NewDraft(p.base), now: p.now, base: p.base}
	var services []string
	complete := f.apply(p.Changes)
	f.now = f.now.Add(update.BaselineTimeout) // nobody measures the old versions
	for i := range p.Out.Actions {
		a := &p.Out.Actions[i]
		if a.Kind != string(state.KindService) || a.Action == stackspec.Keep {
			continue
		}
		a.Old, a.New = told(p.base, a.Name), told(f.draft.View(), a.Name)
		if s := f.draft.View().ServiceByName(a.Name); s != nil {
			a.Defaults = query.Deref(f.draft.View().Revision(s.ID, s.Revision)).Defaults
		}
		if s := cmp.Or(f.draft.View().ServiceByName(a.Name), p.base.ServiceByName(a.Name)); s != nil {
			services = append(services, s.ID)
		}
	}
	p.hideVariables()
	slices.Sort(services)
	if complete = complete && f.run(services); !complete {
		p.Out.Warnings = append(p.Out.Warnings, "the placement preview is incomplete: too many scheduling steps")
	}
	for i := range p.Out.Actions {
		a := &p.Out.Actions[i]
		if s := f.draft.View().ServiceByName(a.Name); s != nil && a.Kind == string(state.KindService) && a.Action != stackspec.Keep {
			a.Nodes, a.Pending = f.nodes(s)
		}
	}
	p.Out.EmptyVolumes = p.emptyVolumes(f.draft.View())
}

// told is what may be told of a service: all but its credentials.
func told(v *state.View, name string) *stackspec.Service {
	s := v.ServiceByName(name)
	if s == nil {
		return nil
	}
	out := query.StackService(v, s)
	return &out
}

func (f *foresight) apply(changes []state.Change) bool {
	v := f.draft.View()
	return f.draft.Add(state.Stamp(v, changes, v.Index()+1, f.now)) == nil
}

// run goes on until the services have come to rest. It reports false if that takes
// too long.
func (f *foresight) run(services []string) bool {
	for range maxRounds {
		var due time.Time
		moved := false
		step := func(changes []state.Change) bool {
			moved = moved || len(changes) > 0
			return len(changes) == 0 || f.apply(changes)
		}
		for _, s := range services {
			f.now = f.now.Add(time.Microsecond) // who is looked at first is served first
			changes, next := orchestrator.Preview(f.draft.View(), s, f.now, f.newTask)
			if !step(changes) {
				return false
			}
			due = controller.Earlier(due, next)
		}
		if f.tasks > maxPreviewed || !step(allocator.Preview(f.draft.View(), f.now)) || !step(scheduler.Preview(f.draft.View(), f.now)) || !step(f.work(services)) {
			return false
		}
		switch {
		case moved:
		case due.After(f.now):
			f.now = due
		default:
			return true
		}
	}
	return false
}

func (f *foresight) newTask() string {
	f.tasks++
	return id.New()
}

// work does what workers would do, all of it, and well.
func (f *foresight) work(services []string) (changes []state.Change) {
	for _, s := range services {
		for t := range f.draft.View().TasksOfService(s) {
			to := t.Status.State
			switch {
			case to.Terminal() || t.NodeID == "" || to < taskstate.Assigned:
			case t.Desired > taskstate.Complete:
				to = taskstate.Shutdown
			default:
				to = max(to, t.Desired)
			}
			if to == t.Status.State {
				continue
			}
			next := *t
			next.Status = taskstate.Status{State: to, At: f.now, PID: 1}
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}

// nodes are those of the tasks that the deploy makes, or why one has none.
func (f *foresight) nodes(s *state.Service) (names []string, pending string) {
	v, without := f.draft.View(), 0
	for t := range v.TasksOfService(s.ID) {
		switch {
		case f.base.Task(t.ID) != nil || t.Desired > taskstate.Complete:
		case t.NodeID != "" && t.Status.State >= taskstate.Assigned:
			names = append(names, query.HostnameOf(v, t.NodeID))
		default:
			without++
			pending = cmp.Or(t.Status.Err, pending, t.Status.Message)
		}
	}
	slices.Sort(names)
	if without > 0 {
		pending = fmt.Sprintf("%d unschedulable: %s", without, pending)
	}
	if orchestrator.AtWaitingLimit(v, s) {
		pending = strings.TrimPrefix(pending+"; further tasks are not created until the waiting ones are assigned", "; ")
	}
	return names, pending
}
