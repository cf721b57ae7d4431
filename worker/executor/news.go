package executor

import (
	"context"
	"time"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
)

// take takes in what happened and returns the tasks that it is about.
func (e *Executor) take(ctx context.Context, n news) map[string]bool {
	touched := map[string]bool{}
	if n.lost != nil && !e.lost {
		e.log.Warn("engine is unreachable; tasks keep their last state", "error", n.lost)
		e.lost = true
		e.synced = false
		e.metrics.up.Set(0)
	}
	e.takeManaged(n, touched)
	if n.isSet {
		e.takeTasks(ctx, n, touched)
	}
	for _, r := range n.results {
		e.takeResult(r, touched)
	}
	for _, key := range n.oomKills {
		e.noteOOMKill(key)
	}
	for key := range n.touched {
		if m := e.member(key); m != nil {
			m.stale, touched[key.taskID] = true, true
		}
	}
	if n.listing != nil {
		e.takeListing(ctx, n.listing, touched)
	}
	if n.connect {
		for m := range e.members {
			m.watched = false
		}
		e.list(ctx, true)
	}
	e.metrics.tasks.Set(float64(len(e.tasks)))
	return touched
}

func (e *Executor) takeTasks(ctx context.Context, n news, touched map[string]bool) {
	if n.complete && !e.complete {
		e.complete = true
		if e.synced {
			e.list(ctx, false) // now it can tell which containers nobody wants
		}
		for m := range e.members { // what some have waited for may have come
			if m.busy == pause {
				m.cancel()
			}
		}
	}
	listed := map[string]bool{}
	for _, a := range n.tasks {
		listed[a.ID] = true
		t := e.tasks[a.ID]
		if t == nil {
			t = e.addTask(a)
		}
		behind := t.assigned && t.isBehind(a.Status)
		t.desired = max(t.desired, a.Desired)
		if t.update(a, time.Now()) {
			touched[a.ID] = true
		}
		if behind { // what was reported has been lost on the way
			e.cfg.Report(a.ID, t.published())
		}
	}
	if n.complete {
		e.withdraw(listed, touched)
	}
}

// addTask has a new task inspect the containers that were listed before it was
// assigned. Its assigned status can predate them, and would have it prepared again.
func (e *Executor) addTask(a assignment.Task) *task {
	t := newTask(a)
	for _, m := range t.members {
		if id, ok := e.unclaimed[m.memberKey]; ok {
			m.id, m.stale = id, true
		}
	}
	e.tasks[a.ID] = t
	return t
}

// withdraw gives up the tasks that are assigned no longer.
func (e *Executor) withdraw(listed, touched map[string]bool) {
	for id, t := range e.tasks {
		if t.assigned && !listed[id] {
			gone := t.main.task
			gone.Desired = taskstate.Remove
			gone.Withdrawn = true // no manager has anything more to say of it
			t.update(gone, time.Now())
			t.stopNow(time.Now())
			t.assigned = false
			touched[id] = true
		}
	}
}

// takeListing compares the containers that there are with what is known. It
// concludes nothing, as a list may be older than the last step: what differs
// is looked at.
func (e *Executor) takeListing(ctx context.Context, l *listing, touched map[string]bool) {
	e.listing = false
	if e.relist {
		e.relist = false
		e.list(ctx, true)
	}
	if l.err != nil {
		return // the next one is due soon
	}
	if l.host != nil {
		e.host, e.synced, e.lost = *l.host, true, false
		e.metrics.up.Set(1)
		for id := range e.tasks {
			touched[id] = true
		}
		for m := range e.members { // a restarted engine has a new socket, which no mount in a container covers
			if m.container != nil && len(m.container.Sockets) > 0 {
				m.stale = true
			}
		}
	}
	e.match(l.containers, touched)
	if e.complete {
		e.dropOrphanFiles(l.files)
	}
}

// match has those tasks looked at whose containers are not as they are known.
func (e *Executor) match(containers []engine.Summary, touched map[string]bool) {
	found := map[memberKey]bool{}
	e.unclaimed = map[memberKey]string{}
	for _, c := range containers {
		key := keyOf(c.Labels)
		m := e.member(key)
		switch {
		case m != nil && m.container != nil && m.container.ID != c.ID && m.mayHaveNewContainer():
			continue // the next listing decides
		case m == nil || m.container != nil && m.container.ID != c.ID || m.container == nil && found[key]:
			if e.complete {
				e.adoptOrphan(c, touched)
			} else if m == nil && e.unclaimed[key] == "" {
				e.unclaimed[key] = c.ID
			}
			continue
		case m.container == nil:
			m.id = c.ID
			m.stale, touched[m.taskID] = true, true
		case m.container.State != c.State || m.container.Health != c.Health || e.lostIngress(m):
			m.stale, touched[m.taskID] = true, true
		}
		found[key] = true
		m.watched = m.watched || c.State == engine.Running
	}
	for m := range e.members {
		if m.container != nil && !found[m.memberKey] {
			m.stale, touched[m.taskID] = true, true
		}
	}
}

// mayHaveNewContainer reports whether a start may have replaced the known container:
// it is in progress, or the container has not been inspected since. See startOrRecreate.
func (m *member) mayHaveNewContainer() bool { return m.busy == start || m.busy == look || m.stale }

// dropOrphanFiles removes the files of tasks that are no more.
func (e *Executor) dropOrphanFiles(ids []string) {
	for _, id := range ids {
		if e.tasks[id] != nil {
			continue
		}
		e.steps.Go(func() error {
			if err := e.clean(id); err != nil {
				e.log.Warn("failed to remove the files of a deleted task; retrying", "task", id, "error", err)
			}
			return nil
		})
	}
}

// adoptOrphan makes a task of a container that no assignment accounts for, to
// the one end that it be removed.
func (e *Executor) adoptOrphan(c engine.Summary, touched map[string]bool) {
	if e.tasks[c.ID] != nil {
		return
	}
	e.log.Info("removing orphaned container", "container", c.ID, "name", c.Name)
	e.metrics.orphans.Inc()
	t := e.addTask(assignment.Task{ID: c.ID, Desired: taskstate.Remove, Status: taskstate.Status{State: taskstate.Shutdown}})
	t.main.task.Desired, t.main.id = taskstate.Remove, c.ID
	touched[c.ID] = true
}
