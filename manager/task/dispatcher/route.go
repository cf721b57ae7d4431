package dispatcher

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

const (
	// creationTime is how soon after a service the tasks of its first release are created. It stands in for a missing verdict.
	creationTime = time.Minute
	// moveStartTime is how long requests wait for a moved task to start, as for a sleeping service.
	moveStartTime = time.Minute
)

// isNewRelease reports whether a task belongs to the first deploy of a routed service or to an update.
// Other tasks replace or join ones that have served.
func isNewRelease(v *state.View, t *state.Task) bool {
	s := v.Service(t.ServiceID)
	if !s.Routed() || t.Revision != s.Revision {
		return false
	}
	isFirst := t.CreatedAt.Sub(s.CreatedAt) < creationTime
	if verdict := v.VerdictOf(s); verdict != nil {
		isFirst = verdict.Previous == 0 && (verdict.Is(api.VerdictPending) || verdict.Is(api.VerdictFailed))
	}
	isFirst = isFirst && !slotHasServed(v, t)
	return isFirst || updateState(s) == swarm.UpdateStateUpdating
}

func slotHasServed(v *state.View, t *state.Task) bool {
	for other := range v.TasksOfSlot(t.ServiceID, t.Slot) {
		if other.RunningSince != 0 {
			return true
		}
	}
	return false
}

func updateState(s *state.Service) swarm.UpdateState {
	if s.UpdateStatus == nil {
		return ""
	}
	return s.UpdateStatus.State
}

// transition is what proxies need to lose no request while a service's tasks are replaced. See assignment.Service.
type transition struct {
	holdTime    time.Duration
	formerPorts map[string]uint16
	expected    *assignment.Expectation
}

// transitionOf accepts a nil service.
func transitionOf(v *state.View, s *state.Service) transition {
	if !s.Proxied() {
		return transition{}
	}
	return transition{holdTime: max(holdTime(v, s), volumeHoldTime(v, s)), formerPorts: formerPorts(v, s), expected: s.Expectation(v.Verdict(s.ID))}
}

// verdictLocked resends a service whose expectation has changed.
func (h *hub) verdictLocked(older, newer *state.Verdict) {
	service := h.view.Service(cmp.Or(newer, older).ServiceID)
	if service.Proxied() && !reflect.DeepEqual(service.Expectation(older), service.Expectation(newer)) {
		h.each(true, nil, func(s *session) { touch(&s.mail.fabric.services, service.ID) })
	}
}

// holdTime allows for the old task to finish its requests and to stop, and for the new one to listen.
// A stack's deploy also covers a renamed service, which has no update.
func holdTime(v *state.View, s *state.Service) time.Duration {
	status := updateState(s)
	isUpdating := status == swarm.UpdateStateUpdating || status == swarm.UpdateStateRollbackStarted
	isStopped := s.Stopped || s.Spec.Mode.Replicated != nil && s.Replicas() == 0
	isReplacing := isUpdating || isDeploying(v.Stack(s.Spec.Labels[stackLabel]))
	if isStopped || !isReplacing {
		return 0
	}
	startTime := ingress.DefaultPortCheck
	for _, r := range s.ActiveRoutes {
		startTime = max(startTime, time.Duration(r.PortCheck))
	}
	return 2*state.StopGracePeriod(&s.Spec) + startTime
}

// volumeHoldTime covers a move or restore of a service's volume, in which the replacement task has no node.
func volumeHoldTime(v *state.View, s *state.Service) time.Duration {
	for op := range v.ActiveVolumeOperations() {
		if stopsTasks(op) && mountsVolumeOf(v, s, op) {
			return 2*state.StopGracePeriod(&s.Spec) + moveStartTime
		}
	}
	return 0
}

// stopsTasks accepts nil.
func stopsTasks(op *state.VolumeOperation) bool { return op != nil && !op.HeldAt.IsZero() && !op.Done }

// mountsVolumeOf also counts tasks that have ended.
func mountsVolumeOf(v *state.View, s *state.Service, op *state.VolumeOperation) bool {
	for t := range v.TasksOfService(s.ID) {
		if slices.ContainsFunc(t.Volumes, func(bound state.TaskVolume) bool { return op.HasVolume(bound.VolumeID) }) {
			return true
		}
	}
	return false
}

// volumeOperationLocked resends the routed services whose tasks an operation has begun or ceased to stop.
func (h *hub) volumeOperationLocked(older, newer *state.VolumeOperation) {
	if stopsTasks(older) == stopsTasks(newer) {
		return
	}
	for service := range h.view.ServicesPublished() {
		if service.Proxied() && mountsVolumeOf(h.view, service, cmp.Or(newer, older)) {
			h.each(true, nil, func(s *session) { touch(&s.mail.fabric.services, service.ID) })
		}
	}
}

// moveHoldTime covers the replacement of a task outside an update, as in a drain. Requests do not wait
// for a task that follows a crash.
func moveHoldTime(v *state.View, t *state.Task) time.Duration {
	isStopping := t.Desired == taskstate.Shutdown && t.Status.State == taskstate.Running
	isFailing := t.MissedPortCheck() || t.Status.Response != 0
	isStarting := t.Desired <= taskstate.Running && t.Status.State < taskstate.Running && !isFailing
	isMoving := isStopping || isStarting && followsStoppedTask(v, t)
	if !isMoving {
		return 0
	}
	r := v.Revision(t.ServiceID, t.Revision)
	if r == nil {
		return 0
	}
	return 2*state.StopGracePeriod(&r.Spec) + moveStartTime
}

// followsStoppedTask reports whether the task before t in its replica was running until it was told to stop.
func followsStoppedTask(v *state.View, t *state.Task) bool {
	if t.Slot == 0 { // tasks of global services do not move
		return false
	}
	var before *state.Task
	for other := range v.TasksOfSlot(t.ServiceID, t.Slot) {
		if other.CreatedAt.Before(t.CreatedAt) && (before == nil || other.CreatedAt.After(before.CreatedAt)) {
			before = other
		}
	}
	return hasServed(before)
}

func hasServed(t *state.Task) bool {
	return t != nil && (t.Status.State == taskstate.Running || t.Status.State == taskstate.Shutdown)
}

// replacementsLocked resends the starting tasks that follow a changed one, because their hold time depends on it.
func (h *hub) replacementsLocked(older, newer *state.Task) {
	t := cmp.Or(newer, older)
	isUnchanged := older != nil && newer != nil && hasServed(older) == hasServed(newer)
	if t.Slot == 0 || isUnchanged {
		return
	}
	for other := range h.view.TasksOfSlot(t.ServiceID, t.Slot) {
		isStarting := present(other) && other.Status.State < taskstate.Running
		if isStarting && other.CreatedAt.After(t.CreatedAt) && h.view.TaskOnMesh(other) {
			h.each(true, nil, func(s *session) { touch(&s.mail.fabric.endpoints, other.ID) })
		}
	}
}

func isDeploying(s *state.Stack) bool {
	return s != nil && (s.Phase == stackspec.Deploying || s.Phase == stackspec.RollingBack)
}

// formerPorts returns the previous port of each route whose port has changed, while outdated tasks may run.
func formerPorts(v *state.View, s *state.Service) map[string]uint16 {
	ports := map[string]uint16{}
	for _, former := range s.PreviousRoutes {
		hasMoved := func(r ingress.Route) bool {
			return r.Host == former.Host && r.Port != former.Port && r.Match() == former.Match()
		}
		if former.Port != 0 && slices.ContainsFunc(s.ActiveRoutes, hasMoved) {
			ports[former.Match()] = former.Port
		}
	}
	if len(ports) == 0 || !mayHaveOutdatedTasks(v, s) {
		return nil
	}
	return ports
}

func mayHaveOutdatedTasks(v *state.View, s *state.Service) bool {
	status := updateState(s)
	if status == "" { // the orchestrator may be about to start an update
		return s.PreviousRevision != 0 && v.DifferenceOf(s, s.PreviousRevision) == state.Differs
	}
	return status != swarm.UpdateStateCompleted && status != swarm.UpdateStateRollbackCompleted
}

// transitionLocked resends a service whose transition has changed.
func (h *hub) transitionLocked(older, newer *state.Service) {
	if newer.Proxied() && !reflect.DeepEqual(transitionOf(h.view, older), transitionOf(h.view, newer)) {
		h.each(true, nil, func(s *session) { touch(&s.mail.fabric.services, newer.ID) })
	}
}

// stackLocked resends the routed services of a stack whose deploy has started or ended.
func (h *hub) stackLocked(older, newer *state.Stack) {
	if isDeploying(older) == isDeploying(newer) {
		return
	}
	for service := range h.view.ServicesOfStack(cmp.Or(newer, older).Name) {
		if service.Proxied() {
			h.each(true, nil, func(s *session) { touch(&s.mail.fabric.services, service.ID) })
		}
	}
}
