// Package converge decides whether the tasks of a service have converged. It is
// pure: managers call it with their state, and clients with API responses.
//
// Callers interpret the service's UpdateStatus, because whether a rollback is a
// failure depends on who requested it.
package converge

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
)

const (
	// DefaultMonitor is how long tasks must be stable if the spec sets no monitor period.
	DefaultMonitor = 5 * time.Second
	// GiveUpAfter is how long an exited task must have no replacement to count as a
	// failure. It is longer than a manager needs to start a rollback.
	GiveUpAfter = 2 * time.Second
	// MaxQuickRestarts consecutive failures soon after start are a crash loop. That
	// takes 35 s with the default delays, enough for a dependency to start.
	MaxQuickRestarts = 4
	// maxAttempts allows one more attempt, after 75 s, on a node that has not been tried.
	maxAttempts = 5
	// peerMargin is how long before its failure a task may have looked for a peer.
	peerMargin = 10 * time.Second
	// periodicDelay is the shortest restart delay that is taken for a schedule.
	periodicDelay = time.Minute
)

// Service is the desired state.
type Service struct {
	Spec      *swarm.ServiceSpec
	JobStatus *swarm.JobStatus
	UpdatedAt time.Time
	// Baseline is set for an autoscaled service that is not being updated. Only that many
	// replicas are waited for, so that scaling does not postpone convergence forever.
	Baseline *uint64
	// PeersUpSince reports whether the services that this one may need have been up
	// since a time. Failures before then are not a crash loop. nil means always.
	PeersUpSince func(time.Time) bool
}

// Result is the state of a service at one moment.
type Result struct {
	// Slots has the current task of each slot.
	Slots map[Slot]*Task
	// Desired slots must each be Running or, for jobs and services that run once, Complete.
	Desired, Running, Complete uint64
	// Ready means that all slots are running or complete. Converged means that they
	// have also been stable for the monitor period, which ends at StableAt.
	Ready, Converged bool
	StableAt         time.Time
	// Failure says why the service will not converge without intervention.
	Failure string
	// Recurring means that a task has exited with 0 and waits to be restarted. It counts as Complete.
	Recurring bool
	// Blocked is why a task has not started yet, or is not ready.
	Blocked string
	// Due is when the result may change with the same input; zero means never.
	Due time.Time
}

// IsJob reports whether a service is a replicated or global job.
func IsJob(s *swarm.ServiceSpec) bool { return s.Mode.ReplicatedJob != nil || s.Mode.GlobalJob != nil }

// RunsOnce reports whether a task that exits with 0 is finished and not restarted.
func RunsOnce(s *swarm.ServiceSpec) bool {
	p := s.TaskTemplate.RestartPolicy
	return p != nil && (p.Condition == swarm.RestartPolicyConditionNone || p.Condition == swarm.RestartPolicyConditionOnFailure)
}

// Periodic reports whether a service uses its restart delay to run at intervals.
func Periodic(s *swarm.ServiceSpec) bool {
	p := s.TaskTemplate.RestartPolicy
	return p != nil && p.Delay != nil && *p.Delay >= periodicDelay && !RunsOnce(s)
}

// Evaluate compares the tasks with the service. now and all UpdatedAt fields must
// come from the same clock.
func Evaluate(s Service, tasks iter.Seq[*Task], now time.Time) Result {
	e := evaluation{service: s, now: now, lastExited: map[Slot]*Task{}, failedOn: map[string]bool{}}
	e.collect(tasks)
	e.count()
	for slot, t := range e.Slots {
		e.diagnose(slot, t)
	}
	job := IsJob(s.Spec)
	if job {
		e.Ready = e.Complete == e.Desired
	} else {
		e.Ready = e.Running == e.Desired || e.Complete > 0 && e.Running == e.wanted && e.Running+e.Complete >= e.Desired
	}
	if s.Baseline != nil {
		e.applyBaseline(*s.Baseline)
	}
	e.Ready = e.Ready && !e.incomplete
	e.Converged = e.Ready && e.Failure == "" && (job && e.Complete > 0 || e.passed(e.StableAt))
	return e.Result
}

type evaluation struct {
	Result
	service    Service
	now        time.Time
	lastExited map[Slot]*Task
	failedOn   map[string]bool // nodes on which the current spec has failed
	wanted     uint64          // slots whose task is meant to run
	incomplete bool            // a required slot has an exited task and no replacement, or a route has a closed port
}

// collect finds the current task and the last exited task of each slot.
func (e *evaluation) collect(tasks iter.Seq[*Task]) {
	mode := e.service.Spec.Mode
	var sizeHint uint64
	if mode.Replicated != nil && mode.Replicated.Replicas != nil {
		sizeHint = min(*mode.Replicated.Replicas, 10_000) // the tasks may not exist yet
	}
	e.Slots = make(map[Slot]*Task, sizeHint)
	for t := range tasks {
		if !e.relevant(t) {
			continue
		}
		slot := Slot{Number: t.Slot}
		if mode.Global != nil || mode.GlobalJob != nil {
			slot.NodeID = t.NodeID
		}
		if t.Supersedes(e.Slots[slot]) {
			e.Slots[slot] = t
		}
		failed := t.State.Terminal() && t.Err != ""
		if last := e.lastExited[slot]; (failed || t.Exited()) && (last == nil || t.CreatedAt.After(last.CreatedAt)) {
			e.lastExited[slot] = t
		}
		if failed && !t.Outdated {
			e.failedOn[t.NodeID] = true
		}
	}
}

// relevant excludes earlier runs of a job, removed slots, and global tasks on
// nodes that are down.
func (e *evaluation) relevant(t *Task) bool {
	if job := e.service.JobStatus; job != nil {
		return t.JobIteration != nil && t.JobIteration.Index == job.JobIteration.Index
	}
	return t.Desired != taskstate.Remove && (e.service.Spec.Mode.Global == nil || !t.Node.Down)
}

func (e *evaluation) count() {
	spec, changed := e.service.Spec, e.service.UpdatedAt
	for slot, t := range e.Slots {
		recurs := e.recurs(slot)
		if recurs && t.State != taskstate.Running {
			e.Complete, e.Recurring = e.Complete+1, true
			continue
		}
		if t.UpdatedAt.After(changed) && !recurs {
			changed = t.UpdatedAt
		}
		switch {
		case e.complete(t):
			e.Complete++
		case t.available() && !t.Outdated:
			e.Running++
		}
		if t.Wanted() {
			e.wanted++
		}
	}
	switch m := spec.Mode; {
	case m.Replicated != nil && m.Replicated.Replicas != nil:
		e.Desired = *m.Replicated.Replicas
	case m.ReplicatedJob != nil && m.ReplicatedJob.TotalCompletions != nil:
		e.Desired = *m.ReplicatedJob.TotalCompletions
	case IsJob(spec):
		e.Desired = uint64(len(e.Slots))
	default:
		e.Desired = e.wanted + e.Complete
	}
	e.StableAt = changed.Add(e.monitor())
}

func (e *evaluation) monitor() time.Duration {
	spec := e.service.Spec
	if spec.UpdateConfig == nil {
		return DefaultMonitor
	}
	isGlobal := spec.Mode.Global != nil || spec.Mode.GlobalJob != nil
	if isGlobal && len(e.Slots) == 0 { // its tasks may not have been created yet
		return max(spec.UpdateConfig.Monitor, DefaultMonitor)
	}
	return cmp.Or(spec.UpdateConfig.Monitor, DefaultMonitor)
}

// applyBaseline judges the service by the tasks that have been running longest.
func (e *evaluation) applyBaseline(baseline uint64) {
	if e.Desired == 0 {
		e.StableAt = time.Time{} // there is nothing to monitor
	}
	var since []time.Time
	for _, t := range e.Slots {
		switch {
		case t.Wanted() && t.Outdated:
			return
		case t.available():
			since = append(since, t.UpdatedAt)
		}
	}
	if needed := min(e.Desired, max(baseline, 1)); needed > 0 && uint64(len(since)) >= needed {
		slices.SortFunc(since, time.Time.Compare)
		e.Ready, e.StableAt = true, since[needed-1].Add(e.monitor())
	}
}

// complete reports whether t has finished the work of its slot.
func (e *evaluation) complete(t *Task) bool {
	spec := e.service.Spec
	return t.State == taskstate.Complete && (IsJob(spec) || RunsOnce(spec) && !t.Wanted() && !t.Outdated)
}

// recurs reports whether the last task of a slot did its work and is restarted to do it
// again. Such a slot never has a task that runs for the monitor period.
func (e *evaluation) recurs(slot Slot) bool {
	spec, last := e.service.Spec, e.lastExited[slot]
	if last == nil || last.State != taskstate.Complete || last.Outdated || IsJob(spec) || RunsOnce(spec) {
		return false
	}
	return e.Slots[slot].Wanted() && (last.Brief || Periodic(spec))
}

// diagnose records why a slot is blocked or has failed.
func (e *evaluation) diagnose(slot Slot, t *Task) {
	if !t.Wanted() {
		if t.Exited() && !e.complete(t) && e.required(t) {
			e.incomplete = true
			// An update replaces an outdated task, whatever the restart policy is.
			if !t.Outdated && e.passed(t.UpdatedAt.Add(GiveUpAfter)) && e.passed(e.service.UpdatedAt.Add(GiveUpAfter)) {
				keepFirst(&e.Failure, fmt.Sprintf("a task exited (%s) and the restart policy does not restart it", cmp.Or(t.Err, t.State.String())))
			}
		}
		return
	}
	if t.Reason.Port() && !t.Outdated && !t.Node.Down {
		e.diagnosePort(t)
		return
	}
	err, last := t.Err, e.lastExited[slot]
	if err == "" && last != nil && (t.Restarts > 0 || t.QuickRestarts > 0) {
		err = last.Err
	}
	if t.State == taskstate.Running {
		if t.NotReady != "" {
			keepFirst(&e.Blocked, NotReadyPrefix+t.NotReady)
		}
		return
	}
	keepFirst(&e.Blocked, startBlocker(t, err))
	if !t.Outdated && t.QuickRestarts >= MaxQuickRestarts && !e.mayRecover(t, cmp.Or(last, t)) {
		keepFirst(&e.Failure, "its tasks keep failing: "+cmp.Or(err, t.Message))
	}
}

// diagnosePort records a task that accepts no connections on the port of a route. It may be running, if the route is newer.
func (e *evaluation) diagnosePort(t *Task) {
	e.incomplete = true
	keepFirst(&e.Blocked, t.Message)
	if t.Reason != taskstate.ReasonPortTimeout {
		return
	}
	// A manager may be about to roll back, or the task's node may not have heard of corrected routes yet.
	if e.passed(t.UpdatedAt.Add(GiveUpAfter)) && e.passed(e.service.UpdatedAt.Add(DefaultMonitor)) {
		keepFirst(&e.Failure, t.Message)
	}
}

// startBlocker combines what t waits for with the last error of its slot. Either can be the cause.
func startBlocker(t *Task, err string) string {
	waitsFor := t.WaitsFor()
	if waitsFor == "" || err == "" {
		return cmp.Or(waitsFor, err)
	}
	return waitsFor + "; last error: " + err
}

// mayRecover reports whether t has a chance that the failed task before it did not have.
func (e *evaluation) mayRecover(t, failed *Task) bool {
	beingScheduled := t.NodeID == "" && t.Err == ""
	if t.QuickRestarts < maxAttempts && (beingScheduled || t.NodeID != "" && !e.failedOn[t.NodeID]) {
		return true
	}
	return e.service.PeersUpSince != nil && !e.service.PeersUpSince(failed.UpdatedAt.Add(-peerMargin))
}

// required reports whether the slot of t still needs a task: the service was not
// scaled down, and the node accepts tasks.
func (e *evaluation) required(t *Task) bool {
	switch spec := e.service.Spec; {
	case IsJob(spec):
		return t.Desired != taskstate.Remove
	case spec.Mode.Replicated != nil:
		return e.wanted+e.Complete < e.Desired
	default:
		return !t.Node.Unavailable
	}
}

// passed reports whether at has been reached, and otherwise makes it due.
func (e *evaluation) passed(at time.Time) bool {
	if !e.now.Before(at) {
		return true
	}
	if e.Due.IsZero() || at.Before(e.Due) {
		e.Due = at
	}
	return false
}

// keepFirst keeps the message that sorts first, so that map order has no effect.
func keepFirst(kept *string, message string) {
	if message != "" && (*kept == "" || message < *kept) {
		*kept = message
	}
}
