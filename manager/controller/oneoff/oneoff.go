// Package oneoff implements "shoal run". A one-off task belongs to a temporary job, which is
// derived from a service and removed when its client or that service is gone.
//
// It owns state.Service.OneOff.
package oneoff

import (
	"cmp"
	"slices"
	"time"

	"shoal/api"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// PlanCreate creates the temporary job for a one-off task of parent.
func PlanCreate(v *state.View, parent *state.Service, serviceID string, r api.OneOffRequest, now time.Time) ([]state.Change, error) {
	if parent.OneOff != nil {
		return nil, apierr.Invalid("service %s is a one-off task itself: name the original service", parent.Spec.Name)
	}
	replica, err := chooseReplica(v, parent, r.Replica)
	if err != nil {
		return nil, err
	}
	spec, err := deriveSpec(v, parent, replica, serviceID, r)
	if err != nil {
		return nil, err
	}
	if err := checkSecondInstance(v, parent, replica, r); err != nil {
		return nil, err
	}
	purpose := state.OneOff{Slot: replica.Slot}
	if isGlobal(parent) {
		purpose.NodeID = replica.NodeID
	}
	for {
		changes, err := propose(parent, serviceID, spec, purpose, now).Accept(v, nil)
		if err != nil {
			return nil, err
		}
		conflict, err := volumeConflict(v, changes, serviceID)
		if err != nil {
			return nil, err
		}
		mayOmit := r.OmitVolumesInUse && conflict != nil && conflict.Cause == binding.InUse && len(conflict.Volumes) > 0
		if !mayOmit || !omitVolume(&spec, conflict.Volumes[0].Name) {
			return changes, refusal(conflict, parent.Spec.Name)
		}
	}
}

// propose returns the temporary service of a run, a drill or a fence.
func propose(parent *state.Service, serviceID string, spec api.ServiceSpec, purpose state.OneOff, now time.Time) *control.Proposal {
	purpose.ServiceID = parent.ID
	p := &control.Proposal{Now: now, Run: spec.Run, Known: &parent.Spec}
	p.ID = serviceID
	p.Spec = spec.ServiceSpec
	p.RegistryAuth = parent.RegistryAuth
	p.OneOff = &purpose
	p.SetSettings(spec.Settings)
	return p
}

// checkSecondInstance keeps a database from starting twice on the same files. An entrypoint in
// the spec, such as the command of a Kubernetes container, may start it whatever its arguments are.
func checkSecondInstance(v *state.View, s *state.Service, replica *state.Task, r api.OneOffRequest) error {
	volume := binding.Exclusive(v, &s.Spec)
	replaced := len(r.Entrypoint) > 0 || len(r.Args) > 0 && len(s.Spec.TaskTemplate.ContainerSpec.Command) == 0
	if volume == "" || replaced || !active(replica) {
		return nil
	}
	return apierr.Conflict(`service %s writes to volume %s, so its own command must not run twice: use "shoal run --entrypoint '' %[1]s COMMAND"`,
		s.Spec.Name, volume)
}

func isGlobal(s *state.Service) bool {
	return s.Spec.Mode.Global != nil || s.Spec.Mode.GlobalJob != nil
}

func active(t *state.Task) bool {
	return t.ID != "" && t.Desired <= taskstate.Complete && !t.Status.State.Terminal()
}

// chooseReplica returns the task whose data the one-off task uses. It has only a slot if the service has no task.
func chooseReplica(v *state.View, s *state.Service, slot int) (*state.Task, error) {
	if slot < 0 || slot > 0 && s.Spec.Mode.Replicated == nil {
		return nil, apierr.Invalid("invalid Replica: %d: give a slot of a replicated service, from 1", slot)
	}
	tasks := slices.DeleteFunc(slices.Collect(v.TasksOfService(s.ID)), func(t *state.Task) bool {
		return t.Desired == taskstate.Remove || slot != 0 && t.Slot != slot || isGlobal(s) && v.NodeGone(t.NodeID)
	})
	slices.SortFunc(tasks, func(a, b *state.Task) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), b.CreatedAt.Compare(a.CreatedAt))
	})
	switch {
	case len(tasks) > 0:
		return tasks[max(slices.IndexFunc(tasks, active), 0)], nil
	case isGlobal(s):
		return nil, apierr.Precondition(`service %s has no task on a node that is up; see "shoal why %[1]s"`, s.Spec.Name)
	case slot > s.Replicas() && s.Replicas() > 0:
		return nil, apierr.Invalid(`invalid Replica: service %s has no slot %d; see "shoal ps %[1]s"`, s.Spec.Name, slot)
	case s.Spec.Mode.Replicated == nil:
		return &state.Task{}, nil
	}
	return &state.Task{Slot: max(slot, 1)}, nil
}

// volumeConflict returns why the task of a planned service could not have its volumes, or nil.
func volumeConflict(v *state.View, changes []state.Change, serviceID string) (*binding.Conflict, error) {
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return nil, err
	}
	return query.Deref(binding.Resolve(draft.View(), &state.Task{ServiceID: serviceID, Revision: 1})).Conflict, nil
}

// refusal is the error for a task that would wait for its volumes indefinitely. c may be nil.
func refusal(c *binding.Conflict, parent string) error {
	switch {
	case c == nil || c.Cause == binding.Busy:
		return nil
	case c.Cause == binding.InUse:
		return apierr.Conflict(`%s: use "shoal exec", or first scale the service of that task to 0`, c.Message)
	default:
		return apierr.Conflict(`%s; see "shoal why %s"`, c.Message, parent)
	}
}

// PlanStart lets a task start, unless one has been chosen before: the command runs at most once.
func PlanStart(v *state.View, s *state.Service, taskID string) []state.Change {
	if t := v.Task(taskID); t == nil || t.ServiceID != s.ID || s.OneOff.TaskID != "" {
		return nil
	}
	next, oneOff := *s, *s.OneOff
	oneOff.TaskID, next.OneOff = taskID, &oneOff
	return []state.Change{state.Put(&next)}
}

// Status describes the task that was started, or else the newest one.
func Status(v *state.View, s *state.Service) api.OneOff {
	out := api.OneOff{ServiceID: s.ID, TaskID: s.OneOff.TaskID, Warning: omissionWarning(v, s)}
	if tasks := slices.Collect(v.TasksOfService(s.ID)); out.TaskID == "" && len(tasks) > 0 {
		out.TaskID = slices.MaxFunc(tasks, func(a, b *state.Task) int { return a.CreatedAt.Compare(b.CreatedAt) }).ID
	}
	t := v.Task(out.TaskID)
	switch {
	case out.TaskID == "":
	case t == nil:
		out.Ended, out.Message = true, "the task was removed"
	case t.Status.State == taskstate.Complete, t.Status.Reason == taskstate.ReasonExited:
		out.Ended, out.ExitCode = true, &t.Status.ExitCode
	case t.Status.Reason == taskstate.ReasonOOM, t.Status.Reason == taskstate.ReasonProbablyOOM:
		out.Ended, out.ExitCode, out.Message = true, &t.Status.ExitCode, t.Status.Err
	case t.Status.State == taskstate.Failed, t.Status.State == taskstate.Rejected:
		out.Ended, out.Message = true, t.Status.Err
	case t.NodeID != "" && v.NodeGone(t.NodeID):
		out.Ended, out.Message = true, "node "+query.NodeName(v, t.NodeID)+" is down, so the result of the command is unknown"
	case !active(t):
		out.Ended, out.Message = true, "the task was stopped, for example by a drain or an operation on its volume"
	default:
		out.Prepared, out.Message = t.Status.State >= taskstate.Ready, t.Status.Err
	}
	return out
}
