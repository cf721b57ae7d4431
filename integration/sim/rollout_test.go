package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// rollout is what the books know of a service's updates. I11: one replaces no more at
// once than it may, waits between, keeps the order, and stops where a task fails.
type rollout struct {
	service *state.Service
	revised uint64               // the update that last changed the service
	taken   map[string]successor // slots in which a task that served has one
	newest  map[string]string    // the last task of each slot: an update follows on one that serves, a restart on one that has ended
	ran     map[string]time.Time // since when successors run; zero: they do not yet
	failed  *state.Task          // a successor that ran too short, if the update must stop for it
}

// successor is the newest task of a slot that an update has taken. The slot counts until
// that runs and the delay has passed.
type successor struct {
	id    string
	until time.Time // zero: it does not run yet
}

// rollouts takes in the changes of one update. The rest of the books still has what was before.
func (b *books) rollouts(v *state.View, events []state.Event) (broken []error) {
	for _, e := range events {
		switch o := e.Object().(type) {
		case *state.Service:
			broken = append(broken, b.revise(o.ID, e))
		case *state.Node:
			if b.nodes[o.ID] = o; e.New == nil {
				b.loseNode(o.ID)
			}
		case *state.Task:
			if r := b.services[o.ServiceID]; r != nil && e.New == nil && r.taken[slotOf(o)].id == o.ID {
				delete(r.taken, slotOf(o)) // nothing goes on in a slot whose successor is gone
			}
		}
	}
	took := map[*rollout]*state.Task{}
	for _, created := range []bool{true, false} { // a successor counts before what it follows is called off
		for _, e := range events {
			t, _ := e.New.(*state.Task)
			if t == nil || b.services[t.ServiceID] == nil || created != (e.Old == nil) {
				continue
			}
			r := b.services[t.ServiceID]
			if !created {
				r.progress(v, t)
				broken = append(broken, b.order(r, e.Old.(*state.Task), t, events))
			} else if b.replace(v, r, t) {
				took[r] = t
			}
		}
	}
	for r, t := range took {
		broken = append(broken, b.judge(v, r, t))
	}
	return slices.DeleteFunc(broken, func(err error) bool { return err == nil })
}

// loseNode takes in that a node was removed. What a global service had there goes with it, and
// with that what an update knew of its failure.
func (b *books) loseNode(id string) {
	delete(b.nodes, id)
	for _, r := range b.services {
		if r.failed != nil && r.failed.Slot == 0 && r.failed.NodeID == id {
			r.failed = nil
		}
	}
}

// revise takes in a change of a service.
func (b *books) revise(id string, e state.Event) error {
	s, _ := e.New.(*state.Service)
	if s == nil {
		delete(b.services, id)
		return nil
	}
	r := b.services[id]
	if r == nil {
		b.services[id] = &rollout{service: s, taken: map[string]successor{}, newest: map[string]string{}, ran: map[string]time.Time{}}
		return nil
	}
	old := r.service
	r.service, r.revised = s, e.Index
	if stateOf(s) != stateOf(old) || s.Revision != old.Revision || s.UpdateResumed != old.UpdateResumed {
		r.failed = nil
	}
	// The next update waits for what is in flight, and not for delays. It may be one to the
	// same revision: whoever changes a service again has it begin anew.
	if s.Revision != old.Revision || !startOf(s).Equal(startOf(old)) {
		clear(r.ran)
		maps.DeleteFunc(r.taken, func(_ string, x successor) bool { return !x.until.IsZero() })
	}
	// That of a stack goes back to what the stack had.
	began := stateOf(s) == swarm.UpdateStateRollbackStarted && stateOf(old) == swarm.UpdateStateUpdating && s.Spec.Labels["com.docker.stack.namespace"] == ""
	if began && old.PreviousSpec != nil && s.Spec.TaskTemplate.ContainerSpec.Image != old.PreviousSpec.TaskTemplate.ContainerSpec.Image {
		return fmt.Errorf("I11: service %s was rolled back to %s and not to %s", s.Spec.Name, s.Spec.TaskTemplate.ContainerSpec.Image, old.PreviousSpec.TaskTemplate.ContainerSpec.Image)
	}
	return nil
}

func stateOf(s *state.Service) swarm.UpdateState {
	if s.UpdateStatus == nil {
		return ""
	}
	return s.UpdateStatus.State
}

// startOf is when the update of a service began, zero for none.
func startOf(s *state.Service) (at time.Time) {
	if s.UpdateStatus != nil && s.UpdateStatus.StartedAt != nil {
		at = *s.UpdateStatus.StartedAt
	}
	return at
}

// serves reports whether a task runs, should, and nothing but an update may end that.
func (b *books) serves(t *state.Task) bool {
	n := b.nodes[t.NodeID]
	return t.Status.State == taskstate.Running && t.Desired == taskstate.Running && t.MoveTo == "" &&
		n != nil && n.Status.State == swarm.NodeStateReady && n.Spec.Availability == swarm.NodeAvailabilityActive
}

// replace takes in a new task. It reports whether the update has taken another slot with
// it: the task follows one that serves, where nothing was yet as the service is to be.
func (b *books) replace(v *state.View, r *rollout, t *state.Task) (took bool) {
	slot := slotOf(t)
	last := b.slots[slot][r.newest[slot]]
	r.newest[slot] = t.ID
	r.release(t.CreatedAt)
	// The last one was called off before it ran. One that ran, or failed, has ended the slot's
	// turn, though the restart policy gives it a successor.
	x, again := r.taken[slot]
	if again && x.until.IsZero() {
		r.taken[slot] = successor{id: t.ID}
	}
	other := t.Moves != "" || t.Restarts.Count > 0 || t.Revision != r.service.Revision // who made it was no update
	if again || other || last == nil || !b.serves(last) || b.updated(v, slot, t.Revision) {
		return false
	}
	r.ran[t.ID], r.taken[slot] = time.Time{}, successor{id: t.ID}
	return true
}

// updated reports whether a slot has a task that serves for a revision, though it may be
// of another one with the same spec. What follows there follows on that task.
func (b *books) updated(v *state.View, slot string, revision uint64) bool {
	for _, t := range b.slots[slot] {
		is, wanted := v.Revision(t.ServiceID, t.Revision), v.Revision(t.ServiceID, revision)
		if t.Desired <= taskstate.Complete && (t.Revision == revision || is != nil && wanted != nil && state.CompareSpecs(&is.Spec, &wanted.Spec) == state.DiffersNot) {
			return true
		}
	}
	return false
}

// release gives up the slots that do not count any more at some moment.
func (r *rollout) release(at time.Time) {
	maps.DeleteFunc(r.taken, func(_ string, x successor) bool { return !x.until.IsZero() && !x.until.After(at) })
}

// judge holds an update that has taken another slot, with a new task, against its settings.
func (b *books) judge(v *state.View, r *rollout, t *state.Task) error {
	r.release(t.CreatedAt)
	c, name, now := update.Config(r.service), r.service.Spec.Name, stateOf(r.service)
	switch {
	case r.revised != t.Version.Index && (now == swarm.UpdateStatePaused || now == swarm.UpdateStateRollbackPaused):
		return fmt.Errorf("I11: the update of %s is %s and goes on: %s", name, now, b.describe(v, r, t))
	case r.failed != nil:
		return fmt.Errorf("I11: the update of %s goes on after task %s has failed: %s", name, r.failed.ID, b.describe(v, r, t))
	case c.Parallelism > 0 && uint64(len(r.taken)) > c.Parallelism:
		return fmt.Errorf("I11: the update of %s has %d slots under way, and may have %d: %s", name, len(r.taken), c.Parallelism, b.describe(v, r, t))
	}
	return nil
}

// progress takes in how far a task has come.
func (r *rollout) progress(v *state.View, t *state.Task) {
	c, slot := update.Config(r.service), slotOf(t)
	switch x := r.taken[slot]; {
	case t.Desired > taskstate.Complete && t.Status.State <= taskstate.Running && r.newest[slot] == t.ID:
		delete(r.taken, slot) // the slot is given up, as that of a drained node is in a global service
	case x.id == t.ID && x.until.IsZero() && t.Status.State >= taskstate.Running:
		delay := c.Delay
		if v.DifferenceOf(r.service, t.Revision) != state.DiffersNot {
			delay = 0 // it was made by the update before, for whose delays the next one does not wait
		}
		r.taken[slot] = successor{t.ID, seen(t).Add(delay)}
	}
	since, made := r.ran[t.ID]
	switch {
	case !made:
	case t.Status.State == taskstate.Running && since.IsZero():
		r.ran[t.ID] = seen(t)
	case t.Status.State == taskstate.Failed || t.Status.State == taskstate.Rejected:
		// A second less, as managers and workers do not see all at the same time.
		if c.FailureAction != swarm.UpdateFailureActionContinue && (since.IsZero() || seen(t).Sub(since) < c.Monitor-time.Second) {
			r.failed = t
		}
		delete(r.ran, t.ID)
	}
}

// seen is when a task came into its state, as far as its node's clock can be believed.
func seen(t *state.Task) time.Time {
	at := t.Status.At
	if at.Before(t.CreatedAt) {
		return t.CreatedAt
	}
	if at.After(t.UpdatedAt) {
		return t.UpdatedAt
	}
	return at
}

// order holds a change of a task against the others of its slot, of other revisions.
func (b *books) order(r *rollout, before, t *state.Task, events []state.Event) error {
	stopsFirst := cmp.Or(update.Config(r.service).Order, swarm.UpdateOrderStopFirst) == swarm.UpdateOrderStopFirst
	first := !stopsFirst && len(r.service.Spec.TaskTemplate.ContainerSpec.Mounts) == 0 // with a volume, I19 decides
	for _, o := range b.slots[slotOf(t)] {
		if o.Revision == t.Revision || o.Moves != "" || t.Moves != "" {
			continue
		}
		for _, e := range events { // it may have changed in the same stroke
			if next, ok := e.New.(*state.Task); ok && next.ID == o.ID {
				o = next
			}
		}
		switch {
		case first && b.serves(before) && t.Desired > taskstate.Complete && o.Revision == r.service.Revision && o.Desired <= taskstate.Running && o.Status.State < taskstate.Running:
			return fmt.Errorf("I11: task %s of %s is to stop before %s runs", t.ID, r.service.Spec.Name, o.ID)
		case stopsFirst && before.Desired == taskstate.Ready && t.Desired == taskstate.Running && b.serves(o):
			return fmt.Errorf("I11: task %s of %s is to run before %s is to stop", t.ID, r.service.Spec.Name, o.ID)
		}
	}
	return nil
}

// describe lists what is in the slots of a service that an update has taken, the last one
// with task t.
func (b *books) describe(v *state.View, r *rollout, t *state.Task) (text string) {
	text = fmt.Sprintf("task %s of revision %d is new in %s at %s, by update %d; the service changed last by %d and is updated %q, %s",
		t.ID, t.Revision, slotOf(t), t.CreatedAt.Format("04:05.000"), t.Version.Index, r.revised, stateOf(r.service), update.Config(r.service).Order)
	for _, slot := range sortedKeys(r.taken) {
		text += fmt.Sprintf("\n%s, until %s:", slot, r.taken[slot].until.Format("04:05.000"))
		tasks := slices.SortedFunc(maps.Values(b.slots[slot]), func(x, y *state.Task) int { return x.CreatedAt.Compare(y.CreatedAt) })
		for _, t := range tasks {
			old := ""
			if v.DifferenceOf(r.service, t.Revision) != state.DiffersNot {
				old = ", outdated,"
			}
			text += fmt.Sprintf(" %s of %s, revision %d%s is %s since %s and should be %s, not before %s, after %d restarts, in place of %q;",
				t.ID, t.CreatedAt.Format("04:05.000"), t.Revision, old, t.Status.State, t.Status.At.Format("04:05.000"), t.Desired, t.StartAfter.Format("04:05.000"), t.Restarts.Count, t.Moves)
		}
	}
	return text
}
