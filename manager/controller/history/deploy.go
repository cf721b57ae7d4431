package history

import (
	"cmp"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/failure"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// serviceUpdate observes the update of a single service. One that is part of a stack's deploy fails with that.
func (o *observer) serviceUpdate(old, s *state.Service) {
	before, status, message := query.Deref(old.UpdateStatus), query.Deref(s.UpdateStatus), query.UpdateFailed(s)
	if message == "" {
		if status.CompletedAt != nil && before.State != status.State {
			o.add(failure.Deploy, s, nil, "").succeeded = true
		}
		return
	}
	started := query.Deref(cmp.Or(before.StartedAt, status.StartedAt))
	if query.UpdateFailed(old) != "" || o.deployedByStack(s, started) {
		return
	}
	t := o.lastTask(s, func(t *state.Task) bool {
		ended := failed(t) || t.Status.State == taskstate.Complete
		return ended && t.Revision == old.Revision && !t.CreatedAt.After(s.UpdatedAt)
	})
	paused := status.State == swarm.UpdateStatePaused || status.State == swarm.UpdateStateRollbackPaused
	if t == nil && paused && query.FailedVerdict(o.view, s) == nil { // by a user
		return
	}
	if t != nil && t.Status.Err != "" {
		message += ": " + t.Status.Err
	}
	if t == nil { // as when a canary is aborted for its responses
		t = o.lastTask(s, func(t *state.Task) bool { return t.Revision == old.Revision })
	}
	o.add(failure.Deploy, s, t, message)
}

func (o *observer) deployedByStack(s *state.Service, started time.Time) bool {
	name := s.Spec.Labels[stackspec.Label]
	if owner := o.view.Stack(name); owner != nil {
		return owner.Phase == stackspec.Deploying || owner.Phase == stackspec.RollingBack || owner.UpdatedAt.After(started)
	}
	return name != "" && o.removed[s.ID] != nil
}

func (o *observer) stack(old, s *state.Stack) {
	isRegression := old.Phase == stackspec.Deployed && query.Deref(o.view.StackRevision(s.Name, old.Revision)).Outcome == stackspec.RolledBack
	isUndone := s.Phase == stackspec.RollingBack && (old.Phase == stackspec.Deploying || isRegression)
	hasFailed := s.Phase == stackspec.Failed || isUndone
	if old.Phase == s.Phase || !hasFailed && s.Phase != stackspec.Deployed || o.view.Release(s.Name) != nil {
		return
	}
	found := o.add(failure.Deploy, nil, nil, s.Message)
	found.Stack, found.Revision, found.succeeded = s.Name, old.Revision, !hasFailed
	o.addStackLogs(found, s)
}

// addStackLogs adds what the stack controller has read of the task at fault.
func (o *observer) addStackLogs(found *observation, s *state.Stack) {
	if output := o.deployLogs(&stackspec.Stack{Name: s.Name, Revision: s.Revision, Phase: s.Phase}); output != nil {
		found.TaskID = output.TaskID
		found.Logs = output.Text
		o.nameTask(found, output.Service, o.taskByID(output.TaskID))
	}
}

// nameTask lets the history of a service include the failed deploy of its stack. t may be nil.
func (o *observer) nameTask(found *observation, service string, t *state.Task) {
	if t == nil {
		return
	}
	found.TaskID = t.ID
	found.Task = query.SlotName(service, t)
	found.Node = query.NodeName(o.view, t.NodeID)
}

func (o *observer) release(old, r *state.Release) {
	op := r.Operation
	known := old.Operation.ID == op.ID && (old.Operation.Error != "" || !old.Operation.FinishedAt.IsZero())
	if known || op.Error == "" && op.FinishedAt.IsZero() || op.Type == appspec.OpTest || op.Type == appspec.OpUninstall {
		return
	}
	found := o.add(failure.Deploy, nil, nil, op.Error)
	found.Stack, found.Revision, found.succeeded = r.Name, op.Revision, op.Error == ""
	for _, step := range op.Steps {
		if step.Error != "" {
			found.Logs = cmp.Or(found.Logs, step.Logs)
		}
	}
	o.addReleaseTask(found, old)
}

// addReleaseTask takes the release before the failed step has ended, which still names its service.
func (o *observer) addReleaseTask(found *observation, r *state.Release) {
	for _, step := range r.Operation.Steps {
		if step.Error == "" || len(step.IDs) == 0 {
			continue
		}
		if s := o.service(step.IDs[0]); s != nil {
			o.nameTask(found, s.Spec.Name, o.lastTask(s, func(t *state.Task) bool {
				return !t.CreatedAt.Before(r.Operation.StartedAt) && !t.CreatedAt.After(step.FinishedAt)
			}))
			return
		}
	}
	if adopted := o.view.Stack(r.Name); adopted != nil && !r.OwnsStack {
		o.addStackLogs(found, adopted)
	}
}
