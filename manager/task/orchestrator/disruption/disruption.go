// Package disruption measures the disruption budget of a service. It is pure and stores
// nothing: whoever is about to stop a task counts the available ones in the same update,
// so drains, updates, taints and data moves share one budget.
package disruption

import (
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/rollout"
	"shoal/api/schedspec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// Status is the state of a budget, counted in slots.
type Status struct {
	Budget              schedspec.Budget
	Expected, Available int
}

// Allowed is how many more slots may become unavailable.
func (s Status) Allowed() int {
	return max(min(s.Available, s.Expected)-s.Budget.Required(s.Expected), 0)
}

// AllowsUpdate reports whether an update may stop another task. If all are available it may,
// whatever the budget is, or a service with a budget of zero could never be updated.
func (s Status) AllowsUpdate() bool { return s.Allowed() > 0 || s.Available >= s.Expected }

func (s Status) String() string {
	return fmt.Sprintf("%d of %d tasks are available, and %v requires %d", s.Available, s.Expected, s.Budget, s.Budget.Required(s.Expected))
}

// Available reports whether t is ready, and nothing has decided to stop it.
func Available(v *state.View, t *state.Task) bool {
	return t.Desired <= taskstate.Complete && t.Status.Available() && !v.NodeGone(t.NodeID) && !binding.Evicted(v, t)
}

// Of returns the status of a service's budget, and false if it has none. s may be nil.
func Of(v *state.View, s *state.Service) (Status, bool) {
	if s == nil || s.Scheduling == nil || s.Scheduling.Disruption == nil {
		return Status{}, false
	}
	type slot struct {
		number int
		node   string
	}
	wanted, available := map[slot]bool{}, map[slot]bool{}
	replicated, identity := s.Spec.Mode.Replicated, v.HasIdentity(s.ID, s.Revision)
	status := Status{Budget: *s.Scheduling.Disruption, Expected: 1}
	if replicated != nil && replicated.Replicas != nil {
		status.Expected = int(*replicated.Replicas) //nolint:gosec // the API bounds it
	}
	for t := range v.TasksOfService(s.ID) {
		if t.Desired > taskstate.Complete || s.RoleOf(t) != rollout.Active || identity && t.Slot > status.Expected {
			continue
		}
		at := slot{number: t.Slot}
		if replicated == nil && v.Stranded(t) {
			continue // a node that is down needs no task
		}
		if replicated == nil {
			at.node = t.NodeID
		}
		if wanted[at] = true; Available(v, t) {
			available[at] = true
		}
	}
	if status.Available = len(available); replicated == nil {
		status.Expected = len(wanted)
	}
	return status, true
}

// Eviction returns why a node that is up asks the tasks of s to leave, or "".
func Eviction(n *state.Node, s *state.Service) string {
	if n.Spec.Availability == swarm.NodeAvailabilityDrain {
		return "is being drained"
	}
	if taint, found := s.Scheduling.Untolerated(n.Taints, schedspec.NoExecute); found {
		return "has the taint " + taint.String()
	}
	return ""
}

// BlockingMove is Blocking for the tasks that use the volumes of an operation.
func BlockingMove(v *state.View, op *state.VolumeOperation) (*state.Service, Status) {
	var tasks []*state.Task
	for _, part := range op.Parts {
		for t := range v.TasksOfVolume(part.VolumeID) {
			if !slices.Contains(tasks, t) {
				tasks = append(tasks, t)
			}
		}
	}
	return Blocking(v, tasks)
}

// Blocking returns a service whose budget does not allow the tasks to stop together, or nil.
func Blocking(v *state.View, tasks []*state.Task) (*state.Service, Status) {
	counts := map[string]int{}
	for _, t := range tasks {
		if Available(v, t) && v.Service(t.ServiceID).RoleOf(t) == rollout.Active {
			counts[t.ServiceID]++
		}
	}
	for _, t := range tasks {
		s := v.Service(t.ServiceID)
		if status, ok := Of(v, s); ok && s.Spec.Mode.Replicated != nil && counts[s.ID] > status.Allowed() {
			return s, status
		}
	}
	return nil, Status{}
}
