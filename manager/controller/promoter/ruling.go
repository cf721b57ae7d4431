package promoter

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/depend"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

const (
	// errorTime is how long a new version may respond with errors. A cold one may be slow for slowTime.
	errorTime = 10 * time.Second
	slowTime  = 30 * time.Second
	// maxDoubtTime is how long errors that may be chance delay a verdict.
	maxDoubtTime = time.Minute
)

// ruling plans the next verdict on one service.
type ruling struct {
	view     *state.View
	service  *state.Service
	verdict  *state.Verdict // a copy
	evidence evidence
	now, due time.Time
}

// fault is a suspicion with the time that it may last.
type fault struct {
	suspicion
	limit time.Duration
}

// isOpen reports whether a version has yet to pass. One that has failed without pausing an update may still recover.
func isOpen(v *state.View, s *state.Service) bool {
	verdict := v.VerdictOf(s)
	isUndecided := verdict.Is(api.VerdictPending) || verdict.Is(api.VerdictFailed)
	return isUndecided && !update.Paused(s) && !s.Stopped
}

// set keeps the first message of a state and reason, because its figures change every second.
func (c *ruling) set(to api.VerdictState, reason api.VerdictReason, message string) {
	result := &c.verdict.Result
	if result.State == to && result.Reason == reason {
		return
	}
	switch {
	case to == api.VerdictPending:
		result.DecidedAt = time.Time{}
	case to != api.VerdictRegressed && result.State != api.VerdictRegressed:
		result.DecidedAt = c.now
	}
	result.State = to
	result.Reason = reason
	result.Message = message
}

// decide updates c.verdict, or returns the changes that fail the update.
func (c *ruling) decide() []state.Change {
	doubt, hasFailed := c.weigh()
	if hasFailed {
		return control.PlanUpdateFailure(c.view, c.service, doubt.reason, c.describeFailure(doubt), c.now)
	}
	tasks := query.Convergence(c.view, c.service, c.now)
	c.due = controller.Earlier(c.due, tasks.Due)
	e := c.evidence
	warning := cmp.Or(e.trafficWarning, e.traffic.message, e.path.message, e.pathWarning)
	isFirst := c.service.Trial.Previous == 0
	switch result := &c.verdict.Result; {
	case doubt.reason != "":
		c.set(api.VerdictPending, doubt.reason, describeDoubt(doubt))
	case tasks.Failure != "":
		c.set(api.VerdictFailed, convergenceFault(tasks), tasks.Failure)
	case c.isOver(tasks):
		c.set(api.VerdictPassed, "", "")
		result.Warning = warning
		if e.working != nil || warning != "" {
			c.verdict.Working = e.working
		}
	default:
		c.set(api.VerdictPending, "", "")
		if isFirst && (warning == "" || result.Warning == "") { // its deploy does not wait for the verdict
			result.Warning = warning
		}
	}
	return nil
}

// describeDoubt names the option too, because the timeout of a deploy may come first.
func describeDoubt(s suspicion) string {
	if s.reason.OfResponses() {
		return s.message + " (port_check)"
	}
	return s.message
}

func (c *ruling) describeFailure(s suspicion) string {
	if !s.reason.OfResponses() {
		return s.message
	}
	advice := "set the route option port_check to off, or to a longer time"
	isTranslated := slices.ContainsFunc(c.service.ActiveRoutes, func(r ingress.Route) bool { return r.Optional })
	if isTranslated {
		advice = fmt.Sprintf(`deploy it with --atomic=false, and then run "shoal service resume %s", `+
			"because routes from manifests and Traefik's labels have no option port_check", c.service.Spec.Name)
	}
	return "the new version responds worse than the old one: " + s.message + "; if that is intended, " + advice
}

// weigh returns the suspicion that fails the update, or else one that delays its verdict.
func (c *ruling) weigh() (doubt suspicion, hasFailed bool) {
	if c.service.Trial.Previous == 0 || update.Config(c.service).FailureAction == swarm.UpdateFailureActionContinue {
		return doubt, false
	}
	for _, f := range c.faults() {
		lasted := f.seenAt.Sub(f.since)
		switch {
		case f.reason == "":
		case f.isCertain && lasted >= f.limit && (lasted >= ingress.DefaultPortCheck || !c.awaitsPeer()):
			return f.suspicion, true
		case f.isCertain || lasted < min(f.limit+usage.RecentWindow, maxDoubtTime):
			doubt = cmp.Or(doubt, f.suspicion)
		}
	}
	return doubt, false
}

func (c *ruling) faults() (faults []fault) {
	for t := range c.view.TasksOfService(c.service.ID) {
		isNew := t.Revision >= c.service.Trial.Revision && t.Desired == taskstate.Running && c.view.Node(t.NodeID).Connected()
		if !isNew {
			continue
		}
		if f := c.taskFault(t); f.reason != "" {
			faults = append(faults, f)
		}
	}
	e := c.evidence
	// The requests of clients are those of a window, so a burst of errors shows for that much longer than it lasts.
	faults = append(faults, fault{e.path, c.limitFor(e.path)}, fault{e.traffic, c.limitFor(e.traffic) + usage.RecentWindow})
	if !e.askingSince.IsZero() && c.now.Sub(e.askingSince) > usage.StallTime {
		faults = append(faults, fault{reason: api.VerdictNoResponse, message: "waiting for a response on the path of a route"})
	}
	return faults
}

// limitFor is about a version that has visitors, so a port_check that allows for a long start applies only in part.
func (c *ruling) limitFor(s suspicion) time.Duration {
	usual := errorTime
	if s.reason == api.VerdictNoResponse {
		usual = slowTime
	}
	return min(c.portCheckOr(usual), maxDoubtTime)
}

// portCheckOr prefers the time that the user has given the routes.
func (c *ruling) portCheckOr(usual time.Duration) (limit time.Duration) {
	for _, r := range c.service.ActiveRoutes {
		limit = max(limit, time.Duration(r.PortCheck))
	}
	return cmp.Or(limit, usual)
}

// taskFault returns what the node of a new task has found, short of the task's end.
func (c *ruling) taskFault(t *state.Task) fault {
	found := suspicion{isCertain: true, since: controller.Later(t.UpdatedAt, c.service.Trial.StartedAt), seenAt: c.now}
	response := assignment.Response(t.Status.Response)
	hasRelapsed := t.Status.State == taskstate.Running && t.Status.Provisional && t.Status.Reason == taskstate.ReasonUnhealthy
	switch {
	case hasRelapsed:
		found.reason = api.VerdictTaskFailed
		found.message = fmt.Sprintf("task %s is not ready: %s", query.SlotName(c.service.Spec.Name, t), t.Status.NotReady)
		return fault{found, max(slowTime, query.Deref(c.service.Spec.TaskTemplate.ContainerSpec.Healthcheck).StartPeriod)}
	case response == 0 || t.Status.State != taskstate.Starting:
		return fault{}
	}
	found.reason = reasonFor(response)
	found.message = strings.Replace(t.Status.Message, taskstate.MessagePortClosed, "on port ", 1)
	if response.MayBeStarting() {
		return fault{found, c.portCheckOr(ingress.DefaultPortCheck)}
	}
	return fault{found, c.portCheckOr(errorTime)}
}

// awaitsPeer reports whether another service of the stack, such as a database or a migration, may explain the errors.
func (c *ruling) awaitsPeer() bool {
	for peer := range c.view.ServicesOfStack(c.service.Spec.Labels[stackspec.Label]) {
		if peer.ID == c.service.ID || !c.mayNeed(peer) {
			continue
		}
		for t := range c.view.TasksOfService(peer.ID) {
			if c.isStartingUp(t) {
				return true
			}
		}
	}
	return false
}

// mayNeed is false for scheduled work, and for a queue worker, which has the service's own image and no route.
func (c *ruling) mayNeed(peer *state.Service) bool {
	if c.view.JobPolicy(peer).Scheduled() || converge.Periodic(&peer.Spec) {
		return false
	}
	imageOf := func(s *state.Service) string {
		return cmp.Or(query.Deref(c.view.RunOf(s)).ImageID, query.Deref(s.Spec.TaskTemplate.ContainerSpec).Image)
	}
	isDependency := slices.ContainsFunc(c.service.DependsOn, func(d api.Dependency) bool { return strings.EqualFold(d.Service, peer.Spec.Name) })
	runsOnce := converge.IsJob(&peer.Spec) || converge.RunsOnce(&peer.Spec)
	return isDependency || runsOnce || peer.Routed() || imageOf(peer) != imageOf(c.service)
}

// isStartingUp is false for a task that is failing itself, or waits for another service.
func (c *ruling) isStartingUp(t *state.Task) bool {
	response := assignment.Response(t.Status.Response)
	isFailing := t.Restarts.Quick > 1 || (response != 0 && !response.MayBeStarting())
	if wait, _ := depend.Of(c.view, t, c.now); wait != nil || isFailing || c.view.NodeGone(t.NodeID) {
		return false
	}
	switch {
	case t.Status.State == taskstate.Complete:
		return c.now.Sub(t.ChangedAt()) < errorTime
	case t.Status.Available() && t.JobIteration == nil: // without a health check, it may still need a while
		return c.now.Sub(t.ChangedAt()) < slowTime
	}
	return t.Desired <= taskstate.Complete && !t.Status.State.Terminal() && c.now.Sub(t.CreatedAt) < ingress.DefaultPortCheck
}

// isOver reports whether all new tasks have had their monitor period. Some updates count as complete before that.
func (c *ruling) isOver(tasks converge.Result) bool {
	s := c.service
	if s.Rollout.Pending() {
		return false
	}
	completedAt := query.Deref(s.UpdateStatus).CompletedAt
	if tasks.Converged || completedAt == nil {
		return tasks.Converged
	}
	config := update.Config(s)
	completesEarly := s.Rollout != nil || config.FailureAction == swarm.UpdateFailureActionContinue
	return !completesEarly || c.now.Sub(*completedAt) >= config.Monitor
}

func convergenceFault(tasks converge.Result) api.VerdictReason {
	for _, t := range tasks.Slots {
		if t.Reason == taskstate.ReasonPortTimeout {
			return api.VerdictPortClosed
		}
	}
	return api.VerdictTaskFailed
}

// newestReady returns the task of the new or the old version that has become ready last, or nil.
func newestReady(v *state.View, s *state.Service, isNew bool) (newest *state.Task) {
	for t := range v.TasksOfService(s.ID) {
		isOfVersion := t.Revision <= s.Trial.Previous
		if isNew {
			isOfVersion = t.Revision >= s.Trial.Revision
		}
		if isOfVersion && s.RoleOf(t) != rollout.Retired && disruption.Available(v, t) && (newest == nil || t.ChangedAt().After(newest.ChangedAt())) {
			newest = t
		}
	}
	return newest
}

// monitoredUntil counts from the last time that the new version could get more requests.
func monitoredUntil(s *state.Service, newest *state.Task) time.Time {
	since := controller.Later(newest.ChangedAt(), controller.Later(s.Trial.StartedAt, query.Deref(s.Rollout).Since))
	return since.Add(update.Config(s).Monitor)
}
