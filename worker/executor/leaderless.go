package executor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
)

// Without a session nobody replaces a task that has ended, so the node runs it again: with new containers,
// under the same ID and addresses. Its end was only queued for the managers, and the next status replaces it.
// If they have stored the end after all, they tell the task to stop, as they do if they have replaced it.

const (
	// leaderlessAfter is longer than an election and a new session take.
	leaderlessAfter = 10 * time.Second
	// dependentAfter replaces it after a reboot for a task with dependencies. By then they
	// have been restarted, or the managers have booted too and keep the order.
	dependentAfter = time.Minute
)

// plannedRestart is a restart that waits for its delay, or for the old containers to be removed.
type plannedRestart struct {
	at      time.Time
	history taskstate.History
	alarm   *time.Timer
}

// SetManaged says whether a manager is in charge of this node, which is assumed at first.
// After some time without one, the executor restarts tasks by their restart policy.
func (e *Executor) SetManaged(isManaged bool) {
	e.inbox.add(func(n *news) { n.isManaged = &isManaged })
}

// takeManaged starts the wait for a session again when the engine returns, because there is none without it.
func (e *Executor) takeManaged(n news, touched map[string]bool) {
	isUnmanaged := !e.unmanagedSince.IsZero()
	switch {
	case n.isManaged != nil && *n.isManaged:
		e.unmanagedSince = time.Time{}
	case n.isManaged != nil, n.connect && isUnmanaged:
		e.unmanagedSince = time.Now()
		for id := range e.tasks {
			touched[id] = true
		}
	}
}

// restartLocally takes the next step towards the restart of t, if one is due.
func (e *Executor) restartLocally(ctx context.Context, t *task) {
	isIdle := t.stopped() && !slices.ContainsFunc(t.members, func(m *member) bool { return m.busy != none })
	if e.unmanagedSince.IsZero() || !t.assigned || !t.status.State.Terminal() || !isIdle {
		return
	}
	if e.RestartBlocker(t.assignment()) != "" {
		return
	}
	if t.planned == nil {
		t.planned = t.planRestart(time.Now())
	}
	patience := leaderlessAfter
	if t.main.task.Dependent && !e.complete {
		patience = dependentAfter
	}
	if wait := max(time.Until(t.planned.at), patience-time.Since(e.unmanagedSince)); wait > 0 {
		if t.planned.alarm != nil {
			t.planned.alarm.Stop()
		}
		key := t.main.memberKey
		t.planned.alarm = time.AfterFunc(wait, func() { e.inbox.touch(key) })
		return
	}
	// In reverse, because later containers use the namespaces of earlier ones.
	for _, m := range slices.Backward(t.members) {
		if m.container != nil {
			e.launch(ctx, m, remove)
			return
		}
	}
	e.runAgain(ctx, t)
}

// assignment returns what the managers have assigned, with the node's own status.
func (t *task) assignment() assignment.Task {
	a := t.main.task
	a.Desired = t.desired
	a.Status = t.status
	a.Status.Storage = t.storage
	return a
}

func (t *task) planRestart(now time.Time) *plannedRestart {
	a := t.assignment()
	hasCrashed := t.status.State == taskstate.Failed && t.status.At.Sub(t.restartedAt) < taskstate.QuickRun
	isQuick := hasCrashed || t.status.State == taskstate.Rejected
	history, delay := taskstate.NextRestart(a.Spec.Task.RestartPolicy, historyOf(a), isQuick, now.UTC().Round(0))
	elapsed := max(now.Sub(t.status.At), 0) // the clock may be behind after a reboot
	return &plannedRestart{at: now.Add(delay - min(elapsed, delay)), history: history}
}

// historyOf returns the restarts that the policy has already spent on the slot of a.
func historyOf(a assignment.Task) taskstate.History {
	return *cmp.Or(a.Status.History(), &a.Restarts)
}

// runAgain replaces t, which has no containers left, with a task that starts from the beginning.
func (e *Executor) runAgain(ctx context.Context, t *task) {
	now := time.Now()
	ended := t.status
	e.log.Warn("restarting a task without a manager", "task", t.main.taskID, "service", t.main.task.ServiceName, "error", ended.Err)
	a := t.assignment()
	a.Status = taskstate.Status{State: taskstate.Accepted, At: now, Message: "accepted", Restart: &taskstate.Restart{
		Count: restartCount(t.restarted) + 1, Container: ended.Container, Reason: ended.Reason, ExitCode: ended.ExitCode, Err: ended.Err,
		History: &t.planned.history,
	}}
	next := newTask(a)
	next.desired = t.desired
	next.restartedAt = now
	next.update(a, now)
	e.tasks[a.ID] = next
	e.cfg.Report(a.ID, next.published())
	e.advance(ctx, next)
}

func restartCount(r *taskstate.Restart) int {
	if r == nil {
		return 0
	}
	return r.Count
}

func (t *task) isRestartedLocally() bool { return t.restarted != nil && t.restarted.History != nil }

// published returns the status for the managers, for whom a task never goes back: while a restarted
// one is starting, it is running but not ready.
func (t *task) published() taskstate.Status {
	s := t.status
	s.Storage = t.storage
	if t.isRestartedLocally() && s.State < taskstate.Running {
		s.NotReady = "restarted by its node: " + cmp.Or(s.Err, s.Message)
		s.State = taskstate.Running
		s.Reason = taskstate.NoReason
		s.Message = "restarting"
		s.Err = ""
	}
	return s
}

// unpublished undoes published for a new daemon, which finds out from the containers how far the task has come.
func unpublished(s taskstate.Status) taskstate.Status {
	if s.History() != nil && s.State == taskstate.Running && s.NotReady != "" && !s.Stopping {
		s.State = taskstate.Ready
		s.Reason = taskstate.NoReason
		s.NotReady = ""
	}
	return s
}

// adaptRestarted adapts an assignment to a task that has run before. Its data must exist,
// and a status from before its last restart does not end it.
func (t *task) adaptRestarted(a assignment.Task) assignment.Task {
	if restartCount(a.Status.Restart) < t.restarted.Count {
		a.Status = t.status
	}
	a.Hold = false
	a.NewRelease = false
	a.Volumes = slices.Clone(a.Volumes)
	for i := range a.Volumes {
		a.Volumes[i].Create = false
	}
	var used []string
	if a.Spec != nil && a.Slot != 0 { // as for a replacement, a global service may create its directories
		for _, m := range a.Spec.Task.ContainerSpec.Mounts {
			if v := enclosingVolume(a, m); v == nil || v.Location.Driver == volumespec.Host {
				used = append(used, m.Source)
			}
		}
	}
	a.UsedBinds = used
	return a
}

// isBehind reports whether what t has reported was lost on the way to the managers, who have the status stored.
func (t *task) isBehind(stored taskstate.Status) bool {
	own := t.published()
	if stored.State != own.State {
		return stored.State < own.State || t.isRestartedLocally() && restartCount(stored.Restart) < t.restarted.Count
	}
	probesDiffer := stored.NotReady != own.NotReady || stored.UpdateLast != own.UpdateLast
	return probesDiffer || t.isRestartedLocally() && stored.ContainerID != own.ContainerID
}
