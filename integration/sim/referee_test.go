package sim

import (
	"fmt"
	"hash/maphash"
	"maps"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/manager/task/dispatcher"
	"shoal/raftstore/state"
)

// deadlineSlack is for how long a worker may speak to a manager that serves it, and the
// leader not hear it: a manager ends its sessions 4 s after the last signs of life that
// it could pass on, and those may be as old as a heartbeat.
const deadlineSlack = 4*time.Second + dispatcher.Heartbeat

// referee holds the rules against what the managers have in state. It looks at
// what changed and not at all that there is.
type referee struct {
	world *world

	mu     sync.Mutex
	terms  map[uint64]string // who led
	newest uint64
	tasks  map[string]string // where a task has run
	disks  *disks

	// Of who plays the script.
	view    *state.View // the newest state that any manager has had
	books   *books
	seed    maphash.Seed
	history map[uint64]page // of each update, as the first manager that made it tells it
}

// page is what a manager tells of an update.
type page struct {
	manager string
	sum     uint64
}

func newReferee(w *world) *referee {
	return &referee{world: w, terms: map[uint64]string{}, tasks: map[string]string{}, disks: newDisks(), books: newBooks(), seed: maphash.MakeSeed(), history: map[uint64]page{}}
}

// leads hears that a manager leads. I1: nobody else does in that term.
func (r *referee) leads(manager string, term uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if other, ok := r.terms[term]; ok && other != manager {
		r.world.broken("I1: %s and %s both lead in term %d", other, manager, term)
	}
	r.terms[term] = manager
	r.newest = max(r.newest, term)
}

// leading is who led in the newest term.
func (r *referee) leading() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.terms[r.newest]
}

// ran hears that a machine works on a task. I9: no other machine ever did.
func (r *referee) ran(w *worker, t *job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if other, ok := r.tasks[t.ID]; ok && other != w.name {
		r.world.broken("I9: task %s is on %s and on %s", t.ID, other, w.name)
	}
	r.tasks[t.ID] = w.name
	if err := r.disks.started(w.id, t, w.tasks); err != nil {
		r.world.broken("%v", err)
	}
}

// step holds the rules against what has changed since the last one.
func (r *referee) step() {
	var newest *state.View
	for _, name := range sortedKeys(r.world.hosts) {
		l := r.world.hosts[name].now()
		if l == nil {
			continue
		}
		v := l.mgr.View()
		if v.Index() < l.seen {
			r.world.broken("I3: the state of %s went back from %d to %d", name, l.seen, v.Index())
		}
		r.same(name, v, l.seen)
		l.seen = v.Index()
		if newest == nil || v.Index() > newest.Index() {
			newest = v
		}
	}
	if newest == nil || r.view != nil && newest.Index() <= r.view.Index() {
		return
	}
	last := uint64(0)
	if r.view != nil {
		last = r.view.Index()
	}
	events, ok := newest.Since(last)
	if !ok {
		r.books, r.world.watcher = newBooks(), nil
		events = everything(newest)
	}
	r.view = newest
	for _, err := range r.books.enter(newest, events) {
		r.world.broken("%v", err)
	}
	for _, e := range events {
		if n, ok := e.New.(*state.Node); ok {
			r.judgeDown(e.Old, n)
		}
		if s, ok := e.New.(*state.Service); ok {
			r.disks.noteService(s)
		}
	}
	if o := r.world.watcher; o != nil {
		o.happen(events)
		if _, err := o.compare(); err != nil {
			r.world.broken("%v", err)
		}
	}
}

// same is I4 on the way: what a manager has come to since an index is what the others
// have come to, or will.
func (r *referee) same(manager string, v *state.View, since uint64) {
	if since == v.Index() {
		return
	}
	events, _ := v.Since(since) // none where a snapshot was taken up
	for len(events) > 0 {
		at, told := events[0].Index, []byte(nil)
		for ; len(events) > 0 && events[0].Index == at; events = events[1:] {
			e := events[0]
			told = fmt.Appendf(told, " %s %s from %d to %d", e.Object().Kind(), e.Object().Key(), versionOf(e.Old), versionOf(e.New))
		}
		sum := maphash.Bytes(r.seed, told)
		if first, known := r.history[at]; !known {
			r.history[at] = page{manager, sum}
		} else if first.sum != sum {
			r.world.broken("I4: update %d is another one on %s than on %s:%s", at, manager, first.manager, told)
		}
	}
}

// judgeDown is I13: a node is down only after its deadline.
func (r *referee) judgeDown(old state.Object, n *state.Node) {
	before, _ := old.(*state.Node)
	if before == nil || before.Status.State != swarm.NodeStateReady || n.Status.State != swarm.NodeStateDown {
		return
	}
	w := r.world.workers[n.Description.Hostname]
	if w == nil {
		return
	}
	r.books.downs++
	if silent := w.silence(n.DownSince, deadlineSlack); silent < dispatcher.DownAfter-deadlineSlack {
		r.world.broken("I13: %s was declared down after a silence of %s", w.name, silent)
	}
}

// left is a task of a node that has not ended, empty if there is none. One that was
// called off before the node was told of it never begins.
func (r *referee) left(node string) string {
	for t := range r.view.TasksOfNode(node) {
		if told := t.Status.State >= taskstate.Assigned || t.Desired <= taskstate.Complete; told && !t.Status.State.Terminal() {
			return fmt.Sprintf("task %s of service %s, which is %s and should be %s, %s", t.ID, r.view.NameOf(state.KindService, t.ServiceID), t.Status.State, t.Desired, t.Status.Err)
		}
	}
	return ""
}

// downs is how often a worker was declared down.
func (r *referee) downs() int { return r.books.downs }

// everything is a view as if all of it had just come.
func everything(v *state.View) (events []state.Event) {
	for t := range v.Tasks() {
		events = append(events, state.Event{New: t})
	}
	for s := range v.Services() {
		events = append(events, state.Event{New: s})
	}
	for n := range v.Nodes() {
		events = append(events, state.Event{New: n})
	}
	for n := range v.Networks() {
		events = append(events, state.Event{New: n})
	}
	return events
}

// settled says what is missing until the cluster is as its users want it.
func (r *referee) settled(v *state.View) string {
	running := map[string]int{}
	for t := range v.Tasks() {
		if t.Desired == taskstate.Running && t.Status.State == taskstate.Running {
			running[t.ServiceID]++
		}
	}
	for s := range v.Services() {
		if s.Spec.Mode.Replicated == nil {
			continue
		}
		if want := int(*s.Spec.Mode.Replicated.Replicas); running[s.ID] != want { //nolint:gosec // small
			status := ""
			if s.UpdateStatus != nil {
				status = ", its update: " + s.UpdateStatus.Message
			}
			return fmt.Sprintf("%d of %d tasks of %s run%s", running[s.ID], want, s.Spec.Name, status)
		}
	}
	return ""
}

func sortedKeys[V any](m map[string]V) []string {
	return sorted(maps.Keys(m))
}
