package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"shoal/api/failure"
	"shoal/api/jobspec"
	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/internal/id"
	"shoal/internal/text/plain"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// observation is a failure, or the success of a job or a deploy.
type observation struct {
	failure.Failure
	index     uint64
	succeeded bool
	isCrash   bool        // the program or its start failed, and not the host
	survived  bool        // the container kept running
	earlier   int         // restarts or kills that the worker reported together with this one
	task      *state.Task // whose output belongs to it; optional
}

func subjectOf(f failure.Failure) string { return cmp.Or(f.ServiceID, state.StackSubject(f.Stack)) }

// observer finds the observations in a series of changes.
type observer struct {
	view       *state.View
	deployLogs func(*stackspec.Stack) *stackspec.TaskLogs
	removed    map[string]*state.Service
	reaped     map[string][]*state.Task // by service
	runs       map[string]bool          // whose result was observed
	event      state.Event
	found      []*observation
}

// observe returns what has happened after an index, in order.
func observe(v *state.View, after uint64, deployLogs func(*stackspec.Stack) *stackspec.TaskLogs) []*observation {
	o := observer{
		view: v, deployLogs: deployLogs,
		removed: map[string]*state.Service{}, reaped: map[string][]*state.Task{}, runs: map[string]bool{},
	}
	events, ok := v.Since(after)
	if !ok {
		kept, oldest := v.KeptEvents()
		events = append(reconstruct(v, oldest), kept...)
	}
	for _, e := range events {
		if s, ok := e.Old.(*state.Service); ok && e.New == nil {
			o.removed[s.ID] = s
		}
		if t, ok := e.Old.(*state.Task); ok && e.New == nil {
			o.reaped[t.ServiceID] = append(o.reaped[t.ServiceID], t)
		}
	}
	for _, e := range events {
		o.event = e
		switch current := e.New.(type) {
		case *state.Task:
			o.task(previous[state.Task](e), current)
		case *state.JobRun:
			o.run(current.ServiceID, current.Number, previous[state.JobRun](e).Status, current.Status)
		case *state.Job: // a job without a history deletes a run as it finishes
			o.run(current.ServiceID, current.LastNumber, previous[state.Job](e).Last, current.Last)
		case *state.Service:
			o.serviceUpdate(previous[state.Service](e), current)
		case *state.Stack:
			o.stack(previous[state.Stack](e), current)
		case *state.Release:
			o.release(previous[state.Release](e), current)
		}
	}
	return o.found
}

// previous returns the object before an event, or an empty one.
func previous[T any](e state.Event) *T {
	if old, ok := any(e.Old).(*T); ok {
		return old
	}
	return new(T)
}

// reconstruct returns events for the tasks that failed up to an index whose changes this manager does not know.
func reconstruct(v *state.View, through uint64) (events []state.Event) {
	for t := range v.Tasks() {
		if !failed(t) || t.Version.Index > through {
			continue
		}
		// A task is written again after it has failed, so its index does not show whether it was counted.
		if t.Status.At.After(query.Deref(v.FailureCount(t.ServiceID)).Last.At) {
			old := &state.Task{Status: taskstate.Status{Restart: t.Status.Restart, OOMKills: t.Status.OOMKills}}
			events = append(events, state.Event{Index: t.Version.Index, Old: old, New: t})
		}
	}
	slices.SortFunc(events, func(a, b state.Event) int { return cmp.Compare(a.Index, b.Index) })
	return events
}

func failed(t *state.Task) bool {
	return t.Status.State == taskstate.Failed || t.Status.State == taskstate.Rejected
}

// add appends an observation about the current event. s and t may be nil.
func (o *observer) add(kind failure.Kind, s *state.Service, t *state.Task, message string) *observation {
	f := failure.Failure{
		ID: id.New(), At: o.event.At(), Kind: kind, Message: plain.Line(message, maxLineBytes),
	}
	if s != nil {
		f.ServiceID, f.Service, f.Stack = s.ID, s.Spec.Name, s.Spec.Labels[stackspec.Label]
	}
	if t != nil {
		f.TaskID, f.Task, f.Node, f.Revision = t.ID, query.SlotName(f.Service, t), query.NodeName(o.view, t.NodeID), t.Revision
		f.Container, f.ExitCode = t.Status.Container, t.Status.ExitCode
	}
	found := &observation{Failure: f, index: o.event.Index, task: t}
	o.found = append(o.found, found)
	return found
}

// service returns nil for a one-off task, whose user sees the result.
func (o *observer) service(serviceID string) *state.Service {
	if s := cmp.Or(o.view.Service(serviceID), o.removed[serviceID]); s != nil && s.OneOff == nil {
		return s
	}
	return nil
}

func (o *observer) task(old, t *state.Task) {
	s := o.service(t.ServiceID)
	if s == nil || old.Status.State.Terminal() {
		return
	}
	if r, before := t.Status.Restart, query.Deref(old.Status.Restart).Count; r != nil && r.Count > before {
		ended := *t
		ended.Status = taskstate.Status{
			ContainerID: t.Status.ContainerID, Container: r.Container, Reason: r.Reason, ExitCode: r.ExitCode, Err: r.Err,
		}
		found := o.container(s, &ended)
		found.InPlace, found.earlier = true, r.Count-before-1
	}
	if kills := t.Status.OOMKills - old.Status.OOMKills; kills > 0 {
		found := o.add(failure.OOM, s, t, "a process was killed: out of memory; the container keeps running")
		found.survived = true
		found.earlier = kills - 1
	}
	switch {
	case query.Deref(o.view.Node(t.NodeID)).Maintenance != "" && !converge.IsJob(&s.Spec): // stopped by the reboot
	case o.view.EndedInOutage(t):
	case failed(t):
		o.container(s, t)
	case t.Status.State != taskstate.Complete:
	case converge.IsJob(&s.Spec):
		o.plainJob(s)
	case old.Desired == taskstate.Running && !converge.RunsOnce(&s.Spec) && !converge.Periodic(&s.Spec):
		o.container(s, t)
	}
}

func (o *observer) container(s *state.Service, t *state.Task) *observation {
	kind := failure.Crash
	switch reason := t.Status.Reason; {
	case reason == taskstate.ReasonOOM, reason == taskstate.ReasonProbablyOOM:
		kind = failure.OOM
	case reason == taskstate.ReasonUnhealthy, reason.Probe():
		kind = failure.Unhealthy
	case reason == taskstate.ReasonStartFailed, t.Status.State == taskstate.Rejected:
		kind = failure.Start
	case !failed(t) && t.Status.Err == "":
		kind = failure.Exit
	}
	message := cmp.Or(strings.TrimPrefix(t.Status.Err, "task: "), fmt.Sprint("exited with code ", t.Status.ExitCode))
	wasInterrupted := t.Status.Reason == taskstate.ReasonInterrupted
	if wasInterrupted {
		message += ", probably in a restart of the host or its Docker Engine"
	}
	found := o.add(kind, s, t, message)
	found.isCrash = kind != failure.Exit && !wasInterrupted
	return found
}

// plainJob observes the success of a job that has no runs, and whose tasks therefore decide.
func (o *observer) plainJob(s *state.Service) {
	if o.runs[s.ID] || o.view.IterationClaimed(s) {
		return
	}
	o.runs[s.ID] = true
	if progress, _ := query.Judge(o.view, s, o.event.At()); progress.Converged {
		found := o.add(failure.Job, s, nil, "")
		found.succeeded = true
		for t := range o.view.TasksOfService(s.ID) {
			if t.Status.State == taskstate.Complete && t.Version.Index > found.index {
				found.index, found.At = t.Version.Index, t.UpdatedAt
			}
		}
	}
}

func (o *observer) run(serviceID string, number uint64, old, status jobspec.Status) {
	s, key := o.service(serviceID), state.RevisionKey(serviceID, number)
	decided := status.State == jobspec.Succeeded || status.State == jobspec.Failed
	if s == nil || !decided || o.runs[key] || old.State == status.State && old.FinishedAt.Equal(status.FinishedAt) {
		return
	}
	o.runs[key] = true
	t := o.lastTask(s, func(t *state.Task) bool { return t.JobIteration != nil && t.JobIteration.Index == number })
	run := "a run"
	if r := o.view.JobRun(serviceID, number); r != nil {
		run = fmt.Sprintf("run %.12s", r.ID) // as "shoal job logs" takes it
	}
	o.add(failure.Job, s, t, run+" failed: "+status.Message).succeeded = status.State == jobspec.Succeeded
}

// lastTask returns the matching task that best explains a failure, or nil. It may have been reaped since.
func (o *observer) lastTask(s *state.Service, matches func(*state.Task) bool) *state.Task {
	tasks := slices.AppendSeq(slices.Clone(o.reaped[s.ID]), o.view.TasksOfService(s.ID))
	return query.TaskAtFault(slices.Values(tasks), matches)
}

// taskByID returns a task that may have been reaped since, or nil.
func (o *observer) taskByID(taskID string) *state.Task {
	for _, tasks := range o.reaped {
		if i := slices.IndexFunc(tasks, func(t *state.Task) bool { return t.ID == taskID }); i >= 0 {
			return tasks[i]
		}
	}
	return o.view.Task(taskID)
}
