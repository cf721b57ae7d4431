package state

import (
	"cmp"
	"iter"
	"net/netip"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
)

// KindTask is the kind of Task.
const KindTask Kind = "task"

// Task is one run of a container: a place in a service, and how far it came.
type Task struct {
	ID string
	swarm.Meta
	ServiceID string
	Revision  uint64
	Slot      int    `json:",omitempty"` // from 1, of jobs from 0; 0 for global services
	NodeID    string `json:",omitempty"`
	Desired   taskstate.State
	Status    taskstate.Status
	// GenericResources are those that the scheduler claimed on the node.
	GenericResources []swarm.GenericResource `json:",omitempty"`
	// StartAfter keeps a task whose desired state is Ready from being started:
	// the restart delay.
	StartAfter time.Time `json:",omitzero"`
	Restarts   Restarts  `json:",omitzero"`
	// JobIteration is the run of a job, from 0, that the task belongs to; nil for
	// tasks of services that are no jobs.
	JobIteration *swarm.Version `json:",omitempty"`
	// Networks are those that the allocator put the task on: all cluster
	// networks of its spec, and ingress if its service publishes ports.
	Networks []TaskNetwork `json:",omitempty"`
	// Withdrawn says that no node sends the task anything new: it may stop.
	Withdrawn bool `json:",omitempty"`
	// MoveTo is the node on which the task would be better placed, if it is to be
	// moved there.
	MoveTo string `json:",omitempty"`
	// Moves is the task whose place this one is to take, which serves until then.
	Moves string `json:",omitempty"`
	// Unmoved tells of moves of this task that were given up.
	Unmoved Unmoved `json:",omitzero"`
	// Volumes are bound in the update that assigns the node. Each volume appears once.
	Volumes []TaskVolume `json:",omitempty"`
	// UsedBinds are the sources of bind mounts that earlier tasks of the slot have used,
	// and that a node must therefore not create empty.
	UsedBinds []string `json:",omitempty"`
	// Unwritten is taskstate.Storage.Unwritten of a database, in the form that the name of a volume has it.
	Unwritten string `json:",omitempty" level:"6"`
	// HasEmptyVolume means that the task has not written to a VOLUME of its image yet.
	HasEmptyVolume bool `json:",omitempty" level:"6"`
	// TakesRoom means that it was placed in the room of the task that it replaces, which must stop first.
	TakesRoom bool `json:",omitempty" level:"6"`
	// Overlaps means that it was started while the task that it replaces may still use its volumes.
	Overlaps bool `json:",omitempty" level:"6"`
	// RunningSince is the index from which a task with Networks runs with its current addresses.
	RunningSince uint64 `json:",omitempty"`
	// SteadySince is the earlier UpdatedAt if the last status has only confirmed a provisional one, counted a kill
	// or changed UpdateLast. Read it with ChangedAt.
	SteadySince time.Time `json:",omitzero"`
	// HoldsSlot means that it was stopped with its stack, and gets a replacement whatever the restart policy is.
	HoldsSlot bool `json:",omitempty"`
	// Outdated means that it was adopted after a restore, and runs a spec that only its node has. Revision is then that of its replacement.
	Outdated bool `json:",omitempty"`
}

// ChangedAt returns the time from which a task's monitor period counts.
func (t *Task) ChangedAt() time.Time {
	isSteady := !t.SteadySince.IsZero() && t.Status.State == taskstate.Running && t.Desired <= taskstate.Running
	if isSteady {
		return t.SteadySince
	}
	return t.UpdatedAt
}

// Kind implements Object.
func (*Task) Kind() Kind { return KindTask }

// Key implements Object.
func (t *Task) Key() string { return t.ID }

func (t *Task) meta() *swarm.Meta { return &t.Meta }

// Positions of the indexes in the table.
const (
	byService   = 0 // of tasks; by slot, then id
	byNode      = 1 // of tasks that have one
	byStage     = 2 // of tasks that a loop waits for
	byAddr      = 3 // of tasks that have not ended
	byNetwork   = 4 // of tasks that have not ended
	byContainer = 5 // of tasks that have one
	byVolume    = 6 // of tasks that have not ended
)

func taskKind() kindSpec[*Task] {
	return kindSpec[*Task]{
		lowDisk: allowCreate,
		indexes: []index[*Task]{
			newIndex(func(t *Task) (string, bool) { return t.ServiceID, true }, bySlot),
			newIndex(func(t *Task) (string, bool) { return t.NodeID, t.NodeID != "" }, nil),
			newIndex(taskStage, nil),
			newMultiIndex(taskAddrs),
			newMultiIndex(taskNetworks),
			newIndex(func(t *Task) (string, bool) { return t.Status.ContainerID, t.Status.ContainerID != "" }, nil),
			newMultiIndex(taskVolumes),
		},
	}
}

// Unmoved is the history of moves that came to nothing.
type Unmoved struct {
	Count int       `json:",omitempty"` // in a row
	Until time.Time `json:",omitzero"`  // none is tried before
	Err   string    `json:",omitempty"` // why the last one was given up
}

// Restarts is the history of a slot under one revision, as far as the next
// decision needs it.
type Restarts struct {
	Count  uint64      `json:",omitempty"` // restarts that led to this task
	Recent []time.Time `json:",omitempty"` // those inside the policy's window
	Quick  int         `json:",omitempty"` // failures in a row soon after the start
}

// Stages of a task that a loop waits for; see View.TasksNew, TasksPending,
// TasksLeaving.
const (
	stageNew     = "new"
	stagePending = "pending"
	stageLeaving = "leaving"
)

func bySlot(a, b *Task) int {
	if a.Slot != b.Slot {
		return cmp.Compare(a.Slot, b.Slot)
	}
	return cmp.Compare(a.ID, b.ID)
}

func taskStage(t *Task) (string, bool) {
	if t.Leaving() {
		return stageLeaving, true
	}
	switch t.Status.State { //nolint:exhaustive // the other states are the worker's
	case taskstate.New:
		return stageNew, true
	case taskstate.Pending:
		return stagePending, true
	}
	return "", false
}

// Task returns the task with this id, or nil.
func (v *View) Task(id string) *Task { return tableGet(v.tables.tasks, id) }

// Tasks yields all tasks by id.
func (v *View) Tasks() iter.Seq[*Task] { return v.TasksByPrefix("") }

// TasksByPrefix yields the tasks whose id begins with prefix.
func (v *View) TasksByPrefix(prefix string) iter.Seq[*Task] {
	return tablePrefix(v.tables.tasks, prefix)
}

// TasksOfService yields the tasks of a service by slot, then id.
func (v *View) TasksOfService(serviceID string) iter.Seq[*Task] {
	return v.tasksWith(byService, serviceID)
}

// TasksOfSlot yields the tasks of one slot of a service by id.
func (v *View) TasksOfSlot(serviceID string, slot int) iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		for t := range indexFrom(v.tables.tasks.indexes[byService], serviceID, &Task{Slot: slot}) {
			if t.Slot != slot || !yield(t) {
				return
			}
		}
	}
}

// TasksOfNode yields the tasks that have been given to a node by id.
func (v *View) TasksOfNode(nodeID string) iter.Seq[*Task] {
	return v.tasksWith(byNode, nodeID)
}

// TasksByContainer yields the tasks whose container's id begins with prefix.
func (v *View) TasksByContainer(prefix string) iter.Seq[*Task] {
	return indexPrefix(v.tables.tasks.indexes[byContainer], prefix)
}

// TasksNew yields the tasks whose status is New: the allocator's work.
func (v *View) TasksNew() iter.Seq[*Task] {
	return v.tasksWith(byStage, stageNew)
}

// TasksPending yields the tasks whose status is Pending: the scheduler's work.
func (v *View) TasksPending() iter.Seq[*Task] {
	return v.tasksWith(byStage, stagePending)
}

// TaskNetwork is a network that a task is on, with its addresses there, one for
// each family. On the ingress network the node gives the address:
// Task.Status.Addrs has it.
type TaskNetwork struct {
	NetworkID string
	Addrs     []netip.Prefix `json:",omitempty"` // with the length of their subnets
	// NodeLocal is that of the network. Addrs then lacks what an engine assigns, and static addresses have full length.
	NodeLocal bool `json:",omitempty"`
}

// TasksOfNetwork yields the tasks on a network that have not ended.
func (v *View) TasksOfNetwork(networkID string) iter.Seq[*Task] {
	return v.tasksWith(byNetwork, networkID)
}

// TasksLeaving yields the running tasks that are to stop and are still known as
// backends somewhere: their nodes wait for Withdrawn.
func (v *View) TasksLeaving() iter.Seq[*Task] {
	return v.tasksWith(byStage, stageLeaving)
}

func taskAddrs(t *Task, yield func(string)) {
	if t.Status.State.Terminal() {
		return
	}
	for _, n := range t.Networks {
		addrKeys(n.Addrs, yield)
	}
}

func taskNetworks(t *Task, yield func(string)) {
	if t.Status.State.Terminal() {
		return
	}
	for _, n := range t.Networks {
		yield(n.NetworkID)
	}
}

// Leaving reports whether a task is to stop and its node waits for Withdrawn.
func (t *Task) Leaving() bool {
	return t.Desired >= taskstate.Shutdown && t.Status.State == taskstate.Running && !t.Withdrawn && len(t.Networks) > 0
}

// tasksWith is indexEqual for tasks. Other packages cannot inline that generic function,
// so each of their loops over it allocates.
func (v *View) tasksWith(index int, key string) iter.Seq[*Task] {
	return func(yield func(*Task) bool) { v.yieldTasks(index, key, yield) }
}

// yieldTasks is not inlined, so that callers rely on this package's escape analysis of yield.
//
//go:noinline
func (v *View) yieldTasks(index int, key string, yield func(*Task) bool) {
	indexEqual(v.tables.tasks.indexes[index], key)(yield)
}
