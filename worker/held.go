package worker

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/wakeup"
	"shoal/worker/network"
)

// memory is what a worker holds, as it is kept on disk.
type memory struct {
	Tasks    []assignment.Task    `json:"tasks"`
	Specs    []assignment.Spec    `json:"specs"`
	Managers []assignment.Manager `json:"managers"`
	// Fabric is what is known of the cluster's networks; none: nothing yet.
	Fabric *assignment.Known `json:"fabric,omitempty"`
	// Orphans keep the policies of stopping tasks that Fabric no longer has.
	Orphans *network.Orphans `json:"orphans,omitempty"`
	// Configs are those of Tasks. Secrets are never saved.
	Configs []assignment.Value `json:"configs,omitempty"`
	Writers writers            `json:"writers,omitempty"`
}

type specKey struct {
	serviceID string
	revision  uint64
}

// held is what the worker has been assigned, with its own statuses. It is safe
// for concurrent use.
type held struct {
	dirty     chan struct{} // holds one token while the disk is behind
	hasRecord bool          // it has started from a memory
	// wasInactive has the tasks of that memory that a canary or blue-green update kept from the traffic.
	wasInactive map[string]bool

	mu    sync.Mutex
	known map[string]assignment.Task
	mgrs  []assignment.Manager
	wrote writers
	at    uint64 // index up to which a manager has confirmed the tasks
	full  bool   // a manager has sent the whole set in this life
}

func newHeld(m memory) *held {
	h := &held{dirty: make(chan struct{}, 1), known: map[string]assignment.Task{}, mgrs: m.Managers, hasRecord: len(m.Managers) > 0}
	specs := map[specKey]*assignment.Spec{}
	for i := range m.Specs {
		specs[specKey{m.Specs[i].ServiceID, m.Specs[i].Revision}] = &m.Specs[i]
	}
	h.wasInactive = map[string]bool{}
	h.wrote = m.Writers
	for _, t := range m.Tasks {
		t.Spec = specs[specKey{t.ServiceID, t.Revision}]
		h.known[t.ID] = t
		if m.Fabric != nil && m.Fabric.Endpoints[t.ID].Inactive {
			h.wasInactive[t.ID] = true
		}
		if hasStarted(t.Status.State) && !h.wrote.has(t.ServiceName) { // version 1.2.0 has started it
			h.wrote = h.wrote.with(t)
		}
	}
	return h
}

// memory returns what goes to disk: each spec once, and with the credentials for
// its registry only while a task has still to pull.
func (h *held) memory() memory {
	h.mu.Lock()
	defer h.mu.Unlock()
	m := memory{Tasks: h.tasksLocked(), Managers: slices.Clone(h.mgrs), Writers: h.wrote}
	at := map[specKey]int{}
	for _, t := range m.Tasks {
		if t.Spec == nil {
			continue
		}
		key := specKey{t.ServiceID, t.Revision}
		i, ok := at[key]
		if !ok {
			i = len(m.Specs)
			at[key] = i
			m.Specs = append(m.Specs, *t.Spec)
			m.Specs[i].RegistryAuth = ""
			m.Specs[i].ContainerAuth = nil
		}
		if assignment.NeedsImage(t.Desired, t.Status.State) && t.Spec.RegistryAuth != "" {
			m.Specs[i].RegistryAuth = t.Spec.RegistryAuth
		}
		if assignment.NeedsImage(t.Desired, t.Status.State) && t.Spec.ContainerAuth != nil {
			m.Specs[i].ContainerAuth = t.Spec.ContainerAuth
		}
	}
	return m
}

// apply takes in a manager's line. It returns all tasks, and whether these are
// known to be all: only a manager's word in this life counts for that, as the
// disk may be behind.
func (h *held) apply(down assignment.Down) (tasks []assignment.Task, complete bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if down.Index > 0 {
		h.at = down.Index
	}
	if !changes(down) {
		return nil, h.full
	}
	before := h.known
	if down.Full {
		h.full = true
		h.known = map[string]assignment.Task{}
	}
	for _, t := range down.Tasks {
		if t.Spec == nil {
			t.Spec = before[t.ID].Spec
			t.Revision = cmp.Or(t.Revision, before[t.ID].Revision)
		}
		h.known[t.ID] = t
	}
	for _, id := range down.Remove {
		delete(h.known, id)
	}
	h.touchLocked()
	return h.tasksLocked(), h.full
}

// changes reports whether a line says more than how far it goes.
func changes(down assignment.Down) bool {
	return changesTasks(down) || down.Fabric != nil
}

func changesTasks(down assignment.Down) bool {
	return down.Full || len(down.Tasks)+len(down.Remove)+len(down.Specs) > 0
}

func (h *held) tasks() []assignment.Task {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tasksLocked()
}

// wanted reports whether a task is assigned to this node and has not been told to stop.
func (h *held) wanted(taskID string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	t, ok := h.known[taskID]
	return ok && t.Desired <= taskstate.Complete
}

func (h *held) tasksLocked() []assignment.Task {
	tasks := make([]assignment.Task, 0, len(h.known))
	for _, id := range slices.Sorted(maps.Keys(h.known)) {
		tasks = append(tasks, h.known[id])
	}
	return tasks
}

// index returns up to where the tasks are known, 0 until a manager has sent
// them all: a worker that starts asks for everything.
func (h *held) index() (uint64, []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.full {
		return 0, nil
	}
	return h.at, slices.Sorted(maps.Keys(h.known))
}

// remembered returns the tasks of an earlier life until a manager has sent the current ones. It is nil
// without a record of them, because containers may be running all the same.
func (h *held) remembered() *assignment.Held {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.full || !h.hasRecord {
		return nil
	}
	report := &assignment.Held{Writers: h.wrote}
	for _, t := range h.tasksLocked() {
		if t.Desired < taskstate.Shutdown {
			report.Tasks = append(report.Tasks, assignment.HeldTask{Task: t, SpecSum: t.Spec.Sum(), Inactive: h.wasInactive[t.ID]})
		}
	}
	return report
}

func (h *held) setStatus(taskID string, s taskstate.Status) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t, ok := h.known[taskID]; ok {
		isStart := t.Status.State < taskstate.Starting && hasStarted(s.State)
		t.Status = s
		h.known[taskID] = t
		if isStart {
			h.wrote = h.wrote.with(t)
		}
		h.touchLocked()
	}
}

func (h *held) managers() []assignment.Manager {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.mgrs)
}

func (h *held) setManagers(m []assignment.Manager) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mgrs = slices.Clone(m)
	h.touchLocked()
}

func (h *held) touchLocked() {
	wakeup.Send(h.dirty)
}

// markDirty asks for another write, after one that has failed.
func (h *held) markDirty() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.touchLocked()
}
