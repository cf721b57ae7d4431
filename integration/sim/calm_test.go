package sim

import (
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/manager/task/dispatcher"
	"shoal/manager/task/orchestrator/restart"
)

const (
	leaderTime = 10 * 500 * time.Millisecond // L1: ten times the silence after which there is an election
	// settleTime is L2: a minute, after the longest delay that a task may have which
	// failed again and again while things were bad.
	settleTime = restart.MaxDelay + time.Minute
	idleTime   = 30 * time.Second
	idleLimit  = 20 // L3: updates within idleTime when nothing happens
)

// calm puts all right that was done to machines and links. The cluster must find
// a leader, have everything run, and come to rest.
func (w *world) calm() {
	w.ails.Wait()
	w.net.heal()
	for _, name := range sortedKeys(w.hosts) {
		w.start(name)
	}
	for _, name := range sortedKeys(w.workers) {
		w.workers[name].start()
		w.workers[name].feel(good)
		w.workers[name].err(func(f *flaws) { *f = flaws{} })
	}
	led := time.Now()
	if !w.until(leaderTime, func() bool { return w.answers() }) {
		w.stuck("L1: no leader after %s", time.Since(led))
		return
	}
	// A manager that has lost the leader, or was removed and does not know it, has served
	// some nodes until now. They find another one before they would be down.
	w.see(dispatcher.DownAfter + viewTime)
	w.users.wait()
	for _, name := range sortedKeys(w.workers) {
		w.enlist(name)
		w.users.node(name, func(n *swarm.NodeSpec) { n.Availability = swarm.NodeAvailabilityActive })
	}
	w.users.wait() // what they had asked for before comes first
	w.referee.step()
	w.abandonVolumes()
	// Where an update was paused, tasks of the revision before it may still crash. Whoever
	// changes the service again has it go on, also to what it is.
	for s := range w.referee.view.Services() {
		now, image := stateOf(s), s.Spec.TaskTemplate.ContainerSpec.Image
		paused := now == swarm.UpdateStatePaused || now == swarm.UpdateStateRollbackPaused
		if image != imageJob && (image != imageGood || paused) {
			w.users.change(s.Spec.Name, func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = imageGood })
		}
	}
	w.users.wait()
	missing := ""
	if !w.until(settleTime, func() bool { missing = w.missing(); return missing == "" }) {
		w.stuck("L2: not as asked after %s: %s", settleTime, missing)
		return
	}
	w.rest()
	w.see(viewTime)
	w.heard()
	w.agree()
	w.empty()
}

// stuck notes a broken rule, and how far each manager is.
func (w *world) stuck(format string, args ...any) {
	for _, name := range sortedKeys(w.hosts) {
		w.note("%s", w.hosts[name].figures())
	}
	w.broken(format, args...)
}

// empty is I12, a drained node has nothing left, and I16: once all that users have
// made is removed, nothing is held for it.
func (w *world) empty() {
	w.users.node("w1", func(n *swarm.NodeSpec) { n.Availability = swarm.NodeAvailabilityDrain })
	w.users.wait()
	left := ""
	if !w.until(settleTime, func() bool { left = w.referee.left(w.workers["w1"].id); return left == "" }) {
		w.broken("I12: left on a drained node after %s: %s", settleTime, left)
	}
	w.users.removeAll(w.referee.view)
	held := ""
	if !w.until(settleTime, func() bool { held = w.referee.books.leak(w.referee.view); return held == "" }) {
		w.broken("I16: %s after all was removed %s ago", held, settleTime)
	}
}

// answers reports whether some manager leads and can prove it.
func (w *world) answers() bool {
	l := w.leader()
	return l != nil && call(l.ctx, l.mgr.API(), "GET", "/swarm", "", nil, nil) == nil
}

// missing says what is not as users want it yet.
func (w *world) missing() string {
	l := w.leader()
	if l == nil {
		return "a leader"
	}
	nodes := 0
	for range l.mgr.View().Nodes() { // some were removed
		nodes++
	}
	if n := w.ready(); n < nodes {
		return fmt.Sprintf("%d of %d nodes are ready", n, nodes)
	}
	return w.referee.settled(l.mgr.View())
}

// heard is the end of I14: who follows the events has heard all.
func (w *world) heard() {
	missing := 0
	if w.watcher != nil && !w.until(viewTime, func() bool { missing, _ = w.watcher.compare(); return missing == 0 }) {
		w.broken("I14: %d events were not told after %s", missing, viewTime)
	}
}

// rest is L3: where nothing happens, nothing is written.
func (w *world) rest() {
	for range 4 { // what users asked for last may still go on
		before := w.referee.view.Index()
		w.until(idleTime, func() bool { return false })
		if w.referee.view.Index()-before <= idleLimit {
			return
		}
	}
	w.broken("L3: more than %d updates in %s with nothing to do", idleLimit, idleTime)
}

// agree is I4, equal states at equal indexes, and I2: what was confirmed is there.
func (w *world) agree() {
	first := ""
	for _, name := range sortedKeys(w.hosts) {
		l := w.hosts[name].now()
		if l == nil {
			continue // it is a worker now
		}
		v := l.mgr.View()
		hash, err := v.Hash()
		if err != nil || v.Index() != w.referee.view.Index() {
			w.stuck("I4: %s is at %d and not at %d, %v", name, v.Index(), w.referee.view.Index(), err)
		}
		if first == "" {
			first = hash
		}
		if hash != first {
			w.broken("I4: %s has another state at %d", name, v.Index())
		}
	}
	w.users.mu.Lock()
	defer w.users.mu.Unlock()
	for name, id := range w.users.there {
		found := idOf(w.referee.view, name)
		if found != id {
			w.broken("I2: %s is %q and was confirmed as %q", name, found, id)
		}
	}
}
