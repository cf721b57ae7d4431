package query

import (
	"cmp"
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/converge"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// Judge says how far a service has come, and when time alone may change that;
// zero: never. It is pure, and asks nothing but the view, so that any leader
// judges alike.
func Judge(v *state.View, s *state.Service, now time.Time) (p stackspec.Progress, due time.Time) {
	j := judge{view: v, service: s, same: map[uint64]bool{}}
	r := converge.Evaluate(converge.Service{Spec: &s.Spec, JobStatus: s.JobStatus, UpdatedAt: s.UpdatedAt, Baseline: j.baseline()}, j.tasks, now)
	p = stackspec.Progress{ID: s.ID, Name: s.Spec.Name, Running: r.Running, Desired: r.Desired, Message: cmp.Or(UpdateFailed(s), r.Failure)}
	switch {
	case p.Message != "":
		p.Failed = true
	case r.Converged && (converge.IsJob(&s.Spec) || !j.updating()):
		p.Converged = true
	default:
		p.Message = j.progress(r)
	}
	return withJobResult(v, s, p), r.Due
}

type judge struct {
	view    *state.View
	service *state.Service
	same    map[uint64]bool // revisions whose tasks serve for the service's
}

// tasks converts the stored tasks of the service.
func (j *judge) tasks(yield func(*converge.Task) bool) {
	for t := range j.view.TasksOfService(j.service.ID) {
		task := &converge.Task{
			ID: t.ID, NodeID: t.NodeID, Slot: t.Slot, State: t.Status.State, Desired: t.Desired,
			Err: t.Status.Err, Message: t.Status.Message, JobIteration: t.JobIteration,
			CreatedAt: t.CreatedAt, UpdatedAt: t.UpdatedAt, Restarts: t.Restarts.Count, QuickRestarts: t.Restarts.Quick,
			Node: converge.Node{Down: true, Unavailable: true},
		}
		if n := j.view.Node(t.NodeID); n != nil {
			task.Node = converge.NodeOf(n.Status.State, n.Spec.Availability)
		}
		// Comparing specs is expensive, and makes no difference for other tasks.
		task.Outdated = (task.Wanted() || task.Exited()) && !j.fresh(t)
		if !yield(task) {
			return
		}
	}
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

// baseline is the replica count that an autoscaled service was deployed with.
func (j *judge) baseline() *uint64 {
	p := j.service.AutoscalePolicy()
	if !p.Applies() || j.updating() {
		return nil
	}
	deployed := Deref(Deref(Deref(j.view.Revision(j.service.ID, j.service.Revision)).Spec.Mode.Replicated).Replicas)
	return new(max(deployed, uint64(p.Min))) //nolint:gosec // not negative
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

// progress says what an unfinished service waits for.
func (j *judge) progress(r converge.Result) string {
	text := fmt.Sprintf("%d of %d tasks running", r.Running, r.Desired)
	if j.service.JobStatus != nil {
		text = fmt.Sprintf("%d of %d tasks are complete", r.Complete, r.Desired)
	}
	if r.Blocked != "" {
		text += "; " + r.Blocked
	}
	return text
}
