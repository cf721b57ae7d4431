// Package depend decides whether the services that one depends on have come far
// enough for a task of it to start.
//
// It is pure. Dependencies hold back starts and nothing else: a task that runs
// goes on, whatever becomes of them. One task is enough for a service to be
// there, as one answers for it; to wait for all would leave an application down
// after a power cut because one node of ten has not come back.
package depend

import (
	"cmp"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/jobspec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/manager/task/orchestrator/restart"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// Start is why a task starts: how much it asks of what it depends on.
type Start int

// The reasons.
const (
	// Again: in place of a task that an update of the service has not come to. The
	// jobs that it depends on were complete when its like first started.
	Again Start = iota
	// Anew: what is to fill an empty place.
	Anew
	// Instead: an update has it take the place of a task that serves. That one can
	// wait until the updates of the dependencies have brought a task forward too.
	Instead
)

// settleTime is how long after the start of a daemon or a term what the state says of
// tasks may be from before it: until silent nodes are down, and the others have
// looked at their containers.
const settleTime = 10 * time.Second

// Wait is a dependency that has not come far enough.
type Wait struct {
	api.Dependency
	Missing bool      // there is no such service
	Until   time.Time // when time alone may end the wait; zero: never
	Start   Start
}

// Next returns the first of the service's dependencies that has not come far
// enough, nil if a task may start. born is when the leader began to lead.
func Next(v *state.View, s *state.Service, start Start, born, now time.Time) *Wait {
	startsFirstRun := start == Anew && len(s.DependsOn) > 0 && isFirstRun(v, s)
	for _, d := range s.DependsOn {
		on := v.ServiceByName(d.Service)
		if on == nil {
			if d.Optional {
				continue
			}
			return &Wait{Dependency: d, Start: start, Missing: true}
		}
		if taskless(v, on) {
			continue // as in Swarm; the dependent's first connection starts a sleeping one
		}
		if result, final := v.JobResult(on); final && result.State == jobspec.Succeeded {
			continue
		}
		l := look{view: v, on: on, born: born, now: now, current: map[uint64]bool{}}
		l.needsUpdate = start == Instead || startsFirstRun && !update.Paused(on)
		if d.Condition == api.Completed && (start == Again || l.completed()) ||
			d.Condition != api.Completed && l.serves(d.Condition == api.Healthy) {
			continue
		}
		return &Wait{Dependency: d, Start: start, Until: l.until}
	}
	return nil
}

// isFirstRun reports whether a service runs to completion, and has not started since its spec has changed.
// The same deploy may be about to stop the old task of a dependency, and such work may not be retried.
func isFirstRun(v *state.View, s *state.Service) bool {
	if !converge.IsJob(&s.Spec) && !converge.RunsOnce(&s.Spec) {
		return false
	}
	own := look{view: v, on: s, current: map[uint64]bool{}}
	for t := range v.TasksOfService(s.ID) {
		if t.Status.State >= taskstate.Starting && own.upToDate(t) {
			return false
		}
	}
	return true
}

// taskless reports whether a service is not meant to have any task: it has no replicas,
// or it is global and no node is eligible. Nodes that are down count, as they may return.
func taskless(v *state.View, s *state.Service) bool {
	switch mode := s.Spec.Mode; {
	case s.Stopped:
		return true
	case mode.Replicated != nil:
		return first(mode.Replicated.Replicas) == 0
	case mode.ReplicatedJob != nil:
		return false
	}
	for range v.EligibleNodes(s) {
		return false
	}
	return true
}

// Of returns the dependency that a prepared task waits for, or nil, and why it starts.
func Of(v *state.View, t *state.Task, now time.Time) (*Wait, Start) {
	s, start := v.Service(t.ServiceID), Anew
	if s == nil || len(s.DependsOn) == 0 || t.Desired != taskstate.Ready || t.Status.State != taskstate.Ready {
		return nil, start
	}
	if t.Revision != s.Revision {
		start = Again
	}
	for o := range v.TasksOfSlot(t.ServiceID, t.Slot) {
		if o.Revision != t.Revision && o.Desired <= taskstate.Complete && o.Status.State == taskstate.Running && (t.Slot != 0 || o.NodeID == t.NodeID) {
			start = Instead
		}
	}
	return Next(v, s, start, time.Time{}, now), start
}

func (w *Wait) String() string {
	if w.Missing {
		return "waiting for service " + w.Service + ", which does not exist"
	}
	goals := map[string]string{api.Started: "to start", api.Healthy: "to be healthy", api.Completed: "to complete successfully"}
	return "waiting for service " + w.Service + " " + cmp.Or(goals[w.Condition], "to be "+w.Condition)
}

// look is what is asked about one dependency.
type look struct {
	view      *state.View
	on        *state.Service
	born, now time.Time
	until     time.Time
	current   map[uint64]bool // revisions that serve for the service's spec
	// needsUpdate means that only a task with the dependency's current spec counts.
	needsUpdate bool
}

// serves reports whether a task of the dependency runs. Running is healthy where
// there is a health check: until then a task is starting, but its container runs.
func (l *look) serves(healthy bool) bool {
	for t := range l.view.TasksOfService(l.on.ID) {
		started := t.Status.State == taskstate.Running || t.Status.State == taskstate.Starting && t.Status.PID != 0
		// An early check can pass against the temporary server of a database's initialization.
		isHealthy := t.Status.Available() && !t.Status.Provisional
		runs := isHealthy || !healthy && started
		if runs && t.Desired <= taskstate.Complete && (!l.needsUpdate || l.upToDate(t)) && l.known(t) || l.finished(t) {
			return true
		}
	}
	return false
}

// finished reports whether a task has done its work, which counts as having started.
// A server that has exited with 0 does not count.
func (l *look) finished(t *state.Task) bool {
	if t.Status.State != taskstate.Complete || !l.thisRun(t) {
		return false
	}
	return l.on.JobStatus != nil || converge.RunsOnce(&l.on.Spec) || converge.Periodic(&l.on.Spec) || restart.Brief(t)
}

// known reports whether what the state says of a task is certain to hold: its
// node is there, and has looked since it, or the leader, has started.
func (l *look) known(t *state.Task) bool {
	n := l.view.Node(t.NodeID)
	if !n.InContact() {
		return false
	}
	since := l.born
	if n.BootedAt.After(since) {
		since = n.BootedAt
	}
	settled := since.Add(settleTime)
	if !t.UpdatedAt.Before(since) || !l.now.Before(settled) {
		return true
	}
	if l.until.IsZero() || settled.Before(l.until) {
		l.until = settled
	}
	return false
}

// completed reports whether the work of the dependency is done: a task of each
// of its places has ended with exit code 0 since the last change.
func (l *look) completed() bool {
	done, open := map[int]bool{}, map[string]bool{}
	for t := range l.view.TasksOfService(l.on.ID) {
		if !l.thisRun(t) {
			continue
		}
		if t.Status.State == taskstate.Complete {
			done[t.Slot], open[t.NodeID] = true, false
		} else if _, seen := open[t.NodeID]; !seen && l.there(t.NodeID) {
			open[t.NodeID] = true
		}
	}
	switch m := l.on.Spec.Mode; {
	case m.ReplicatedJob != nil:
		return uint64(len(done)) >= first(m.ReplicatedJob.TotalCompletions, m.ReplicatedJob.MaxConcurrent)
	case m.Replicated != nil:
		return uint64(len(done)) >= first(m.Replicated.Replicas)
	}
	for _, unfinished := range open {
		if unfinished {
			return false
		}
	}
	return len(done) > 0
}

// first is the first number that is given, else 1.
func first(numbers ...*uint64) uint64 {
	for _, n := range numbers {
		if n != nil {
			return *n
		}
	}
	return 1
}

func (l *look) there(nodeID string) bool {
	n := l.view.Node(nodeID)
	return n != nil && n.Status.State == swarm.NodeStateReady && n.Spec.Availability == swarm.NodeAvailabilityActive
}

// thisRun reports whether a task is of the job's current run; of a service that
// is no job, whether it was made to its spec.
func (l *look) thisRun(t *state.Task) bool {
	if l.on.JobStatus != nil {
		return t.JobIteration != nil && t.JobIteration.Index == l.on.JobStatus.JobIteration.Index
	}
	return l.upToDate(t)
}

func (l *look) upToDate(t *state.Task) bool {
	if t.Revision == l.on.Revision || l.view.Partitioned(l.on, t.Slot) {
		return true
	}
	serves, seen := l.current[t.Revision]
	if !seen {
		serves = l.view.DifferenceOf(l.on, t.Revision) != state.Differs
		l.current[t.Revision] = serves
	}
	return serves
}
