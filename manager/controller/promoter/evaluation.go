package promoter

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/rollout"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

const (
	// errorTime is how long a new version may respond with errors. A cold one may be slow for slowTime,
	// and an application server may respond with 404 for as long while it loads.
	errorTime = 10 * time.Second
	slowTime  = 30 * time.Second
	// maxServingTime bounds the deadlines of a version that has visitors.
	maxServingTime = time.Minute
)

// evaluation plans the next verdict on one service.
type evaluation struct {
	view     *state.View
	service  *state.Service
	verdict  *state.Verdict // a copy
	observed observations
	now, due time.Time
}

// isOpen reports whether a version has yet to pass. One that has failed without pausing an update may still recover.
func isOpen(v *state.View, s *state.Service) bool {
	verdict := v.VerdictOf(s)
	isUndecided := verdict.Is(api.VerdictPending) || verdict.Is(api.VerdictFailed)
	return isUndecided && !update.Paused(s) && !s.Stopped
}

// set keeps the first message of a state and reason, because its figures change every second.
func (c *evaluation) set(to api.VerdictState, reason api.VerdictReason, message string) {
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
func (c *evaluation) decide() []state.Change {
	next, cause := evaluate(c.checks())
	if next == fail {
		return control.PlanUpdateFailure(c.view, c.service, cause.reason, c.describeFailure(cause), c.now)
	}
	tasks := query.Convergence(c.view, c.service, c.now)
	c.due = controller.Earlier(c.due, tasks.Due)
	e := c.observed
	warning := cmp.Or(e.trafficWarning, e.traffic.message, e.path.message, e.pathWarning)
	isFirst := c.service.Trial.Previous == 0
	switch result := &c.verdict.Result; {
	case next == wait:
		c.set(api.VerdictPending, cause.reason, describeWait(cause))
	case tasks.Failure != "":
		c.set(api.VerdictFailed, convergenceFault(tasks), tasks.Failure)
	case c.isOver(tasks):
		c.set(api.VerdictPassed, "", "")
		result.Warning = warning
		if e.working != nil || warning != "" {
			c.verdict.Working = e.working
		}
		c.verdict.Found = nil
		if c.view.HasLevel(state.BaselineLevel) {
			c.verdict.Found = e.found
		}
	default:
		c.set(api.VerdictPending, "", "")
		if isFirst && (warning == "" || result.Warning == "") { // its deploy does not wait for the verdict
			result.Warning = warning
		}
	}
	return nil
}

// describeWait names the option too, because the timeout of a deploy may come first.
func describeWait(s health) string {
	if s.reason.OfResponses() {
		return s.message + " (port_check)"
	}
	return s.message
}

func (c *evaluation) describeFailure(s health) string {
	if !s.reason.OfResponses() {
		return s.message
	}
	if c.observed.oldFails && c.hasOutsideCause() {
		return "the new version has not worked since the update began: " + s.message + "; the old one fails now too, so check what both depend on"
	}
	advice := "set the route option port_check to off, or to a longer time"
	isTranslated := slices.ContainsFunc(c.service.ActiveRoutes, func(r ingress.Route) bool { return r.Optional })
	if isTranslated {
		advice = fmt.Sprintf(`deploy it with --atomic=false, and then run "shoal service resume %s", `+
			"because routes from manifests and Traefik's labels have no option port_check", c.service.Spec.Name)
	}
	return "the new version responds worse than the old one: " + s.message + "; if that is intended, " + advice
}

// checks returns none for an update that nothing can fail.
func (c *evaluation) checks() (checks []check) {
	if c.service.Trial.Previous == 0 || update.Config(c.service).FailureAction == swarm.UpdateFailureActionContinue {
		return nil
	}
	isExcused := sync.OnceValue(c.isExcused)
	add := func(h health, limit time.Duration) {
		if h.state != healthy {
			d := deadlines{degraded: min(limit+usage.RecentWindow, maxServingTime), unhealthy: limit, excused: ingress.DefaultPortCheck}
			checks = append(checks, check{h, d, isExcused()})
		}
	}
	for t := range c.view.TasksOfService(c.service.ID) {
		if t.Revision >= c.service.Trial.Revision && t.Desired == taskstate.Running && c.view.Node(t.NodeID).Connected() {
			add(c.taskHealth(t))
		}
	}
	e := c.observed
	add(e.path, c.servingLimit(e.path))
	// The requests of clients are those of a window, so a burst of errors shows for that much longer than it lasts.
	add(e.traffic, c.servingLimit(e.traffic)+usage.RecentWindow)
	if !e.askingSince.IsZero() && c.now.Sub(e.askingSince) > usage.StallTime {
		add(health{state: degraded, reason: api.VerdictNoResponse, message: "waiting for a response on the path of a route"}, 0)
	}
	return checks
}

// servingLimit is about a version that has visitors, so a port_check that allows for a long start applies only in part.
func (c *evaluation) servingLimit(h health) time.Duration {
	usual := errorTime
	if h.reason == api.VerdictNoResponse {
		usual = slowTime
	}
	return min(c.portCheckOr(usual), maxServingTime)
}

// portCheckOr prefers the time that the user has given the routes.
func (c *evaluation) portCheckOr(usual time.Duration) (limit time.Duration) {
	for _, r := range c.service.ActiveRoutes {
		limit = max(limit, time.Duration(r.PortCheck))
	}
	return cmp.Or(limit, usual)
}

// taskHealth returns what the node of a new task has found, short of the task's end, and how long that may last.
func (c *evaluation) taskHealth(t *state.Task) (health, time.Duration) {
	found := health{state: unhealthy, since: controller.Later(t.UpdatedAt, c.service.Trial.StartedAt), seenAt: c.now}
	response := assignment.Response(t.Status.Response)
	hasRelapsed := t.Status.State == taskstate.Running && t.Status.Provisional && t.Status.Reason == taskstate.ReasonUnhealthy
	switch {
	case hasRelapsed:
		found.reason = api.VerdictTaskFailed
		found.message = fmt.Sprintf("task %s is not ready: %s", query.SlotName(c.service.Spec.Name, t), t.Status.NotReady)
		return found, max(slowTime, query.Deref(c.service.Spec.TaskTemplate.ContainerSpec.Healthcheck).StartPeriod)
	case response == 0 || t.Status.State != taskstate.Starting:
		return health{}, 0
	}
	found.reason = reasonFor(response)
	found.message = strings.Replace(t.Status.Message, taskstate.MessagePortClosed, "on port ", 1)
	switch {
	case response.MayBeStarting():
		return found, c.portCheckOr(ingress.DefaultPortCheck)
	case response.Works(): // 403 or 404
		return found, c.portCheckOr(slowTime)
	}
	return found, c.portCheckOr(errorTime)
}

// isOver reports whether all new tasks have had their monitor period. Some updates count as complete before that.
func (c *evaluation) isOver(tasks converge.Result) bool {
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
