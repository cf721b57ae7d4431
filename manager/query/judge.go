package query

import (
	"cmp"
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/internal/taskstate"
	"shoal/raftstore/state"
)

const (
	// monitor is how long all tasks must run before a service has converged, where
	// its update settings do not say: Docker's.
	monitor = 5 * time.Second
	// maxQuick failures of a slot soon after the start, one after the other, are no
	// teething troubles: with the default delays, 35 s have passed. What needs a
	// database that is still starting gets over fewer.
	maxQuick = 4
	// letBe is how long a slot must have been given up: longer than a manager needs
	// to roll an update back.
	letBe = 2 * time.Second
)

// Judge says how far a service has come, and when time alone may change that;
// zero: never. It is pure, and asks nothing but the view, so that any leader
// judges alike.
func Judge(v *state.View, s *state.Service, now time.Time) (p stackspec.Progress, due time.Time) {
	j := judge{view: v, service: s, now: now, newest: map[place]*state.Task{}, same: map[uint64]bool{}}
	j.out = stackspec.Progress{ID: s.ID, Name: s.Spec.Name}
	j.look()
	j.out.Message = cmp.Or(UpdateFailed(s), j.tasks())
	switch {
	case j.out.Message != "":
		j.out.Failed = true
	case s.Spec.Mode.ReplicatedJob != nil || s.Spec.Mode.GlobalJob != nil:
		j.out.Converged = j.complete == j.out.Desired && (j.complete > 0 || j.settled())
	default:
		all := j.out.Running == j.out.Desired || j.done > 0 && j.out.Running == j.filled && j.filled+j.done >= j.out.Desired
		j.out.Converged = all && !j.updating() && j.settled()
	}
	if !j.out.Converged && !j.out.Failed {
		j.out.Message = j.progress()
	}
	return j.out, j.due
}

// place is where tasks of a service succeed each other.
type place struct {
	slot int
	node string // of global services, which have no slots
}

type judge struct {
	view     *state.View
	service  *state.Service
	now      time.Time
	newest   map[place]*state.Task // of the tasks that are meant to be there, else of all
	same     map[uint64]bool       // revisions whose tasks serve for the service's
	complete uint64                // tasks of a job's current run
	filled   uint64                // places with a task that is meant to be there
	done     uint64                // places whose task has done all that it was asked
	changed  time.Time             // when service or tasks changed last
	due      time.Time
	out      stackspec.Progress
}

// look counts what there is and what there should be.
func (j *judge) look() {
	s := j.service
	j.changed = s.UpdatedAt
	j.places()
	for _, t := range j.newest {
		if t.UpdatedAt.After(j.changed) {
			j.changed = t.UpdatedAt
		}
		switch {
		case t.Status.State == taskstate.Complete && t.JobIteration != nil:
			j.complete++
		case wanted(t) && t.Status.State == taskstate.Running && j.fresh(t) && !j.down(t):
			j.out.Running++
		}
		if wanted(t) {
			j.filled++
		} else if j.through(t) {
			j.done++
		}
		if wanted(t) || t.JobIteration != nil {
			j.out.Desired++
		}
	}
	switch m := s.Spec.Mode; {
	case m.Replicated != nil && m.Replicated.Replicas != nil:
		j.out.Desired = *m.Replicated.Replicas
	case m.ReplicatedJob != nil && m.ReplicatedJob.TotalCompletions != nil:
		j.out.Desired = *m.ReplicatedJob.TotalCompletions
	}
}

// places finds the task that tells how each place is.
func (j *judge) places() {
	mode := j.service.Spec.Mode
	for t := range j.view.TasksOfService(j.service.ID) {
		if !j.ofRun(t) {
			continue
		}
		at := place{slot: t.Slot}
		if mode.Global != nil || mode.GlobalJob != nil {
			at.node = t.NodeID
		}
		if old := j.newest[at]; old == nil || supersedes(t, old) {
			j.newest[at] = t
		}
	}
}

func wanted(t *state.Task) bool { return t.Desired <= taskstate.Complete }

// supersedes reports whether t tells more of its place than old: it is meant to be
// there, or is newer.
func supersedes(t, old *state.Task) bool {
	if wanted(t) != wanted(old) {
		return wanted(t)
	}
	return cmp.Or(t.CreatedAt.Compare(old.CreatedAt), cmp.Compare(t.ID, old.ID)) > 0
}

// ofRun reports whether t counts: of a job only the current run does.
func (j *judge) ofRun(t *state.Task) bool {
	if j.service.JobStatus == nil {
		return true
	}
	return t.JobIteration != nil && t.JobIteration.Index == j.service.JobStatus.JobIteration.Index
}

// fresh reports whether t serves for the service's spec. Where only the
// placement differs, the orchestrator moves what has to move at once.
func (j *judge) fresh(t *state.Task) bool {
	if t.Revision == j.service.Revision {
		return true
	}
	same, known := j.same[t.Revision]
	if !known {
		r := j.view.Revision(t.ServiceID, t.Revision)
		same = r != nil && state.CompareSpecs(&r.Spec, &j.service.Spec) != state.Differs && state.SameJSON(r.Run, j.view.RunOf(j.service))
		j.same[t.Revision] = same
	}
	return same
}

func (j *judge) down(t *state.Task) bool {
	n := j.view.Node(t.NodeID)
	return n == nil || n.Status.State == swarm.NodeStateDown
}

// settled reports whether nothing has changed for as long as the service is to be
// watched.
func (j *judge) settled() bool {
	watch := monitor
	if u := j.service.Spec.UpdateConfig; u != nil && u.Monitor != 0 {
		watch = u.Monitor
	}
	return j.passed(j.changed.Add(watch))
}

// passed reports whether it is later than at, and else asks for a look then.
func (j *judge) passed(at time.Time) bool {
	if !j.now.Before(at) {
		return true
	}
	if j.due.IsZero() || at.Before(j.due) {
		j.due = at
	}
	return false
}

func (j *judge) updating() bool {
	u := j.service.UpdateStatus
	return u != nil && (u.State == swarm.UpdateStateUpdating || u.State == swarm.UpdateStateRollbackStarted)
}

// UpdateFailed says what the service's update has come to nothing for; "": it has
// not.
func UpdateFailed(s *state.Service) string {
	u := s.UpdateStatus
	if u == nil {
		return ""
	}
	switch u.State {
	case swarm.UpdateStatePaused:
		return "its update is paused: " + u.Message
	case swarm.UpdateStateRollbackPaused:
		return "its rollback is paused: " + u.Message
	case swarm.UpdateStateRollbackStarted, swarm.UpdateStateRollbackCompleted:
		if s.PreviousSpec == nil { // else somebody asked for it: see the orchestrator
			return "its update failed and was rolled back: " + u.Message
		}
	case swarm.UpdateStateUpdating, swarm.UpdateStateCompleted:
	}
	return ""
}

// tasks says how tasks fail in a way that waiting does not mend; "": none does.
// Of several such, the one whose message comes first is told of.
func (j *judge) tasks() (failed string) {
	for _, t := range j.newest {
		why := ""
		switch ended := t.Status.State == taskstate.Complete || t.Status.State == taskstate.Failed || t.Status.State == taskstate.Rejected; {
		case wanted(t) && j.fresh(t) && t.Restarts.Quick >= maxQuick && t.Status.State != taskstate.Running:
			why = "its tasks keep failing: " + cmp.Or(t.Status.Err, j.lastError(t), t.Status.Message)
		case !wanted(t) && ended && !j.through(t) && j.missed(t) && j.passed(t.UpdatedAt.Add(letBe)):
			why = fmt.Sprintf("a task exited (%s) and the restart policy does not restart it", cmp.Or(t.Status.Err, t.Status.State.String()))
		}
		if why != "" && (failed == "" || why < failed) {
			failed = why
		}
	}
	return failed
}

// lastError is why the tasks before t ended, when t itself has nothing to say yet.
func (j *judge) lastError(t *state.Task) string {
	var last *state.Task
	for o := range j.view.TasksOfSlot(t.ServiceID, t.Slot) {
		same := t.Slot != 0 || o.NodeID == t.NodeID
		if same && o.Status.State.Terminal() && o.Status.Err != "" && (last == nil || o.CreatedAt.After(last.CreatedAt)) {
			last = o
		}
	}
	if last == nil {
		return ""
	}
	return last.Status.Err
}

// through reports whether t has ended well, and its service runs once.
func (j *judge) through(t *state.Task) bool {
	return t.Status.State == taskstate.Complete && t.JobIteration == nil && state.RunsOnce(&j.service.Spec) && j.fresh(t)
}

// missed reports whether the place of t, which nothing fills, should be filled:
// its service was not scaled down, and its node takes tasks.
func (j *judge) missed(t *state.Task) bool {
	if t.JobIteration != nil {
		return t.Status.State != taskstate.Complete
	}
	if j.service.Spec.Mode.Replicated != nil {
		return j.filled < j.out.Desired
	}
	n := j.view.Node(t.NodeID)
	return n != nil && n.Status.State == swarm.NodeStateReady && n.Spec.Availability == swarm.NodeAvailabilityActive
}

// progress says what an unfinished service waits for.
func (j *judge) progress() string {
	text := fmt.Sprintf("%d of %d tasks running", j.out.Running, j.out.Desired)
	if j.service.JobStatus != nil {
		text = fmt.Sprintf("%d of %d tasks are complete", j.complete, j.out.Desired)
	}
	first := ""
	for _, t := range j.newest {
		if !wanted(t) || t.Status.State >= taskstate.Running {
			continue
		}
		e := t.Status.Err
		if e == "" && t.Restarts.Count > 0 {
			e = j.lastError(t)
		}
		if e != "" && (first == "" || e < first) {
			first = e
		}
	}
	if first != "" {
		text += "; " + first
	}
	return text
}
