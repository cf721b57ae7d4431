package orchestrator

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/schedspec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/internal/text/constraint"
	"shoal/manager/controller"
	"shoal/manager/task/orchestrator/depend"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/manager/task/orchestrator/restart"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// outcome is what a service needs now, and when it needs another look.
type outcome struct {
	changes []state.Change
	due     time.Time // zero: only a change calls for one
	more    bool      // the budget was too small for everything
	made    map[cause]int
	status  *swarm.UpdateStatus // what the service's update has come to; nil: no news
}

// cause is why a task is made.
type cause string

const (
	causeNew     cause = "new"
	causeRestart cause = "restart"
	causeUpdate  cause = "update"
	causeMove    cause = "move"
)

// planner plans one service on one view.
type planner struct {
	view   *state.View
	svc    *state.Service
	run    *state.JobRun // the run that is being planned; nil: none
	born   time.Time
	now    time.Time
	newID  func() string
	budget int

	rollbacks Rollbacks
	isPreview bool // nobody takes snapshots or restores data

	specs       map[uint64]state.Difference // of other revisions from the service's
	parsed      map[uint64][]constraint.Constraint
	over        map[stay]bool
	edited      map[string]*state.Task
	order       []string // ids of edited, in the order of their first edit
	other       []state.Change
	due         time.Time
	more        bool
	made        map[cause]int
	status      *swarm.UpdateStatus
	constraints []constraint.Constraint // the service's

	policy     schedspec.Policy
	nodeTerms  constraint.Terms   // of the policy
	identity   bool               // the service has stable identities
	isDriver   bool               // the service is a CSI driver
	disruption *disruption.Status // nil: the service has no budget
	svcChanged bool               // svc is to be stored

	dependencies [depend.Instead + 1]cachedDependency
	recreate     *Wait           // cached by awaitRecreate
	heldUnplaced map[uint64]bool // cached by awaitSnapshot, by revision
	overlapping  map[uint64]bool // cached by allowsOverlap, by revision
}

func newPlanner(v *state.View, serviceID string, now time.Time) *planner {
	p := &planner{
		view: v, svc: v.Service(serviceID), now: now.Round(0).UTC(),
		specs: map[uint64]state.Difference{}, parsed: map[uint64][]constraint.Constraint{},
		over: map[stay]bool{}, edited: map[string]*state.Task{}, made: map[cause]int{}, heldUnplaced: map[uint64]bool{},
		overlapping: map[uint64]bool{},
	}
	if p.svc == nil {
		return p
	}
	p.constraints, p.identity = parse(p.svc.Spec.TaskTemplate.Placement), v.HasIdentity(serviceID, p.svc.Revision)
	p.isDriver = v.CSIOf(serviceID, p.svc.Revision) != nil
	if p.svc.Scheduling != nil {
		p.policy, p.nodeTerms = *p.svc.Scheduling, p.svc.Scheduling.RequiredNodes()
	}
	return p
}

// slack is the most changes that one slot needs at once. Plans stop that far
// before their budget, so that what belongs together is never cut.
const slack = 8

// plan brings one service a step nearer to what it should be: an update of at
// most budget changes. Ids of new tasks come from newID; born is when the
// leader began to lead.
func plan(v *state.View, serviceID string, born, now time.Time, newID func() string, budget int, rollbacks Rollbacks) outcome {
	p := newPlanner(v, serviceID, now)
	p.born, p.newID, p.budget = born, newID, budget-slack
	p.rollbacks = rollbacks
	return p.plan(serviceID)
}

func (p *planner) plan(serviceID string) outcome {
	v := p.view
	slots := slotsOf(v, serviceID, p.svc == nil || p.svc.Spec.Mode.ReplicatedJob == nil)
	if p.svc == nil {
		p.remove(slots)
		return p.outcome()
	}
	if p.svc.Stopped && !converge.IsJob(&p.svc.Spec) && p.stopWithStack(slots) { // package cron stops the runs of jobs
		return p.outcome()
	}
	if p.awaitsReports() {
		return p.outcome()
	}
	p.stopRetired(slots)
	switch {
	case p.svc.Rollout.TwoSets():
		p.twoSets(slots)
		return p.outcome()
	case p.identity:
		slots = p.ordinals(slots)
	case p.svc.Spec.Mode.Replicated != nil:
		slots = p.replicated(slots)
	case p.svc.Spec.Mode.Global != nil:
		slots = p.global(slots)
	case v.Job(serviceID) != nil || v.JobPolicy(p.svc) != nil:
		p.runs(slots)
		return p.outcome()
	case converge.IsJob(&p.svc.Spec):
		p.job(slots)
		return p.outcome()
	default:
		return p.outcome()
	}
	p.measure(slots)
	p.settleAll(slots)
	if !p.more {
		p.update(slots)
		p.startMove(slots)
	}
	return p.outcome()
}

func (p *planner) settleAll(slots []*slot) {
	for _, s := range slots {
		if p.full() {
			return
		}
		p.settle(s)
	}
}

func (p *planner) outcome() outcome {
	changes := p.other
	if p.svcChanged && p.status == nil { // putStatus stores it too
		changes = append(changes, state.Put(p.svc))
	}
	for _, id := range p.order {
		changes = append(changes, state.Put(p.edited[id]))
	}
	return outcome{changes: changes, due: p.due, more: p.more, made: p.made, status: p.status}
}

// full reports whether the budget is used up, and notes that work is left.
func (p *planner) full() bool {
	if len(p.order)+len(p.other) < p.budget {
		return false
	}
	p.more = true
	return true
}

// wake asks for another look at a time, unless that is zero.
func (p *planner) wake(at time.Time) { p.due = controller.Earlier(p.due, at) }

// edit changes a copy of t, which takes t's place in the slot and the plan.
func (p *planner) edit(s *slot, t *state.Task, change func(*state.Task)) {
	c := p.edited[t.ID]
	if c == nil {
		d := *t
		c = &d
		c.UpdatedAt = p.now // as the update will stamp it
		s.tasks[slices.Index(s.tasks, t)] = c
		p.edited[t.ID] = c
		p.order = append(p.order, t.ID)
	}
	change(c)
}

// desire sets what t should come to. Desired states only grow.
func (p *planner) desire(s *slot, t *state.Task, d taskstate.State) {
	if t.Desired < d {
		if d > taskstate.Complete && p.disrupts(s, t) {
			p.disruption.Available--
		}
		p.edit(s, t, func(t *state.Task) { t.Desired = d })
	}
}

// create adds a task to the slot. One that needs addresses is new until the
// allocator has given them; the others can be scheduled at once.
func (p *planner) create(s *slot, revision uint64, d taskstate.State, why cause) *state.Task {
	t := &state.Task{
		ID: p.newID(), ServiceID: p.svc.ID, Revision: revision, Slot: s.number, NodeID: s.node, Desired: d,
		Status: taskstate.Status{State: taskstate.Pending, At: p.now, Message: "pending task scheduling"},
	}
	t.UsedBinds = p.usedBinds(s, revision)
	if converge.IsJob(&p.svc.Spec) {
		t.JobIteration = &swarm.Version{Index: p.svc.Iteration()}
	}
	if state.NeedsAddresses(p.specOf(revision)) || p.svc.Proxied() {
		t.Status.State, t.Status.Message = taskstate.New, "created"
	}
	t.CreatedAt, t.UpdatedAt = p.now, p.now // as the update will stamp it
	s.tasks = append(s.tasks, t)
	p.edited[t.ID] = t
	p.order = append(p.order, t.ID)
	p.made[why]++
	return t
}

// desireAll is desire for the tasks of a slot that match, as far as the budget of changes goes.
func (p *planner) desireAll(s *slot, d taskstate.State, match func(*state.Task) bool) {
	for _, t := range s.tasks {
		if t.Desired < d && match(t) && !p.full() {
			p.desire(s, t, d)
		}
	}
}

func anyTask(*state.Task) bool { return true }

// remove asks for all tasks of the slots to be stopped and forgotten.
func (p *planner) remove(slots []*slot) {
	for _, s := range slots {
		p.desireAll(s, taskstate.Remove, anyTask)
	}
}

// update replaces outdated slots as the service's update settings say.
func (p *planner) update(slots []*slot) {
	step, verdict := update.Decide(p.view, p.svc, p.survey(slots), p.now)
	p.other = append(p.other, verdict...)
	p.replace(slots, step)
	if step.Status != nil {
		p.putStatus(step)
	}
}

// survey describes the slots to package update, and starts the monitor period of new tasks.
func (p *planner) survey(slots []*slot) []update.Slot {
	seen := make([]update.Slot, len(slots))
	stalled := p.stalled(slots)
	p.releaseRoom(slots)
	for i, s := range slots {
		seen[i] = update.Slot{Made: p.madeByUpdate(s), Idle: s.idle(), Urgent: stalled && !p.available(s), Last: p.updatesLast(s)}
		seen[i].Dirty = len(seen[i].Made) == 0 && !s.closed && p.slotDirty(s) && p.targetRevision(s) == p.svc.Revision
		p.holdForMounts(s, &seen[i])
		for j, t := range seen[i].Made {
			if wanted(t) && t.Status.Available() && t.StartAfter.IsZero() && !p.full() {
				p.edit(s, t, func(t *state.Task) { t.StartAfter = p.now }) // monitored from now
				seen[i].Made[j] = p.edited[t.ID]
			}
		}
	}
	return seen
}

func (p *planner) replace(slots []*slot, step update.Step) {
	for _, i := range step.Replace {
		if p.full() {
			break
		}
		if !p.mustWait(slots[i]) && !p.awaitsVolumeReports(slots[i]) {
			p.renew(slots[i])
		}
	}
	p.wake(step.Due)
}

// updatesLast reports whether the task that serves in the slot asks to be replaced after the others.
// The recreate strategy ignores that, because it starts no task until all outdated ones have stopped.
func (p *planner) updatesLast(s *slot) bool {
	asks := func(t *state.Task) bool { return t.Status.UpdateLast && disruption.Available(p.view, t) }
	return slices.ContainsFunc(s.tasks, asks) && !s.idle() && !p.policy.Recreate
}

// putStatus records how the update stands and, on a rollback, makes the
// previous spec the service's next revision.
func (p *planner) putStatus(step update.Step) {
	s := *p.svc
	s.UpdateStatus, p.status = step.Status, step.Status
	s.UpdateFailedTask = step.FailedTask
	if step.Rollback && p.rollbacks != nil {
		p.other = append(p.other, p.rollbacks.UndoUpdate(p.view, s)...)
		return
	}
	if step.Rollback {
		p.other = append(p.other, state.Put(p.view.UndoUpdate(&s)))
	}
	p.other = append(p.other, state.Put(&s))
}

// madeByUpdate are the slot's tasks that took the place of an outdated one
// since the service's update began, or that are still about to: an update that
// follows on another waits for what that one has in flight. What was called off
// before an outdated one came does not count: an update that goes back to what it was
// has the slot to replace once more.
func (p *planner) madeByUpdate(s *slot) (made []*state.Task) {
	succeeds := false
	for _, t := range s.tasks {
		switch {
		case p.differenceOf(t) != state.DiffersNot || p.asksInVain(t):
			succeeds, made = true, slices.DeleteFunc(made, func(t *state.Task) bool { return !wanted(t) })
		case succeeds && (p.sinceUpdate(t) || wanted(t) && !t.Status.State.Terminal() && !t.Status.Available()):
			made = append(made, t)
		}
	}
	return made
}

// sinceUpdate reports whether t was made, or came to run, since the service's
// update was begun. What failed before is not its failure.
func (p *planner) sinceUpdate(t *state.Task) bool {
	if !update.Active(p.svc) {
		return false
	}
	var since time.Time
	if started := p.svc.UpdateStatus.StartedAt; started != nil {
		since = *started
	}
	// What was rejected never ran: its StartAfter is the end of a delay, which may be yet to come.
	ended := restart.Ended(t) && t.Status.State != taskstate.Rejected
	ran := wanted(t) && !t.UpdatedAt.Before(since) || ended && !t.StartAfter.Before(since)
	return !t.CreatedAt.Before(since) || ran
}

// slotDirty reports whether all that fills the slot is outdated, and nothing of
// the service's revision has come to an end there that the restart policy
// lets be.
func (p *planner) slotDirty(s *slot) bool {
	newest := s.newest()
	if newest != nil && newest.Revision == p.svc.Revision && p.done(s) {
		return false
	}
	if !s.wanted() {
		return newest != nil && p.dirty(newest) // one that the restart policy lets be
	}
	return !slices.ContainsFunc(s.tasks, func(t *state.Task) bool { return wanted(t) && !p.dirty(t) })
}

// dirty reports whether t must be replaced to serve for the service's spec. A
// change of placement alone spares tasks on nodes that the new one allows.
func (p *planner) dirty(t *state.Task) bool {
	switch p.differenceOf(t) {
	case state.Differs:
		return true
	case state.DiffersInPlacement:
		if p.servesDisks(t.NodeID) || p.isLastController(t) {
			return false
		}
		n := p.view.Node(t.NodeID)
		return n == nil || !constraint.MatchAll(p.constraints, n.Facts())
	default:
		return p.asksInVain(t)
	}
}

// asksInVain reports whether a task asks for its image, or was rejected, with
// credentials that are no longer the service's. Whatever got its image needs none.
func (p *planner) asksInVain(t *state.Task) bool {
	asks := t.Status.State < taskstate.Ready || t.Status.State == taskstate.Rejected
	if t.Revision == p.svc.Revision || !asks {
		return false
	}
	r := p.view.Revision(p.svc.ID, t.Revision)
	return r != nil && r.RegistryAuth != p.svc.RegistryAuth
}

// differenceOf compares the spec of a task with the service's.
func (p *planner) differenceOf(t *state.Task) state.Difference {
	if t.Outdated {
		return state.Differs
	}
	revision := t.Revision
	if revision == p.svc.Revision {
		return state.DiffersNot
	}
	d, ok := p.specs[revision]
	if !ok {
		d = p.view.DifferenceOf(p.svc, revision)
		p.specs[revision] = d
	}
	return d
}

// constraintsOf are those under which tasks of a revision were placed.
func (p *planner) constraintsOf(revision uint64) []constraint.Constraint {
	if revision == p.svc.Revision {
		return p.constraints
	}
	c, ok := p.parsed[revision]
	if !ok {
		if r := p.view.Revision(p.svc.ID, revision); r != nil {
			c = parse(r.Spec.TaskTemplate.Placement)
		}
		p.parsed[revision] = c
	}
	return c
}

// parse reads constraints that the API has accepted. Should one be unreadable
// after all, the scheduler says so; here it excludes no node.
func parse(p *swarm.Placement) []constraint.Constraint {
	if p == nil {
		return nil
	}
	c, err := constraint.Parse(p.Constraints)
	if err != nil {
		return nil
	}
	return c
}
