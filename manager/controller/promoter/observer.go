package promoter

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"shoal/api"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// A new version gets longer than its predecessor, so that a path that is merely slow does not fail.
	baselineTimeout = 3 * time.Second
	requestTimeout  = 10 * time.Second
)

// observations are what an observer has found. They are immutable.
type observations struct {
	baseline state.Baseline
	// traffic is about the requests of clients, and path about those of the observer.
	traffic, path health
	// askingSince is set while the observer waits for a response.
	askingSince                 time.Time
	trafficWarning, pathWarning string
	failedRounds                int
	lastFailure                 string
	working, found              []string // see state.Verdict
	// oldFails means that the old version has just failed a request of the baseline too.
	oldFails                bool
	oldAskedAt, oldFailedAt time.Time
	regression              regressionWatch
}

// observer sends the requests for one update of a service.
type observer struct {
	Monitor
	proxies   proxyCache
	serviceID string
	trial     state.UpdateTrial
	latest    atomic.Pointer[observations] // nil before the first round
	stop      context.CancelFunc
}

func (o *observer) run(ctx context.Context) {
	var e observations
	for {
		v := o.Store.View()
		s := v.Service(o.serviceID)
		pause := pollInterval
		switch {
		case s == nil || !o.observes(s):
			pause = baselinePoll // the plan that has started it can be ahead of this view
		case !v.Verdict(s.ID).IsAbout(s.Trial):
			e.baseline = o.measure(ctx, v, s)
			o.latest.Store(new(e))
		case !s.Routed():
		case isOpen(v, s):
			o.observe(ctx, v, s, &e)
			o.recheckOld(ctx, v, s, &e)
			o.latest.Store(new(e))
		default:
			pause = usage.RecentWindow
			e.regression = e.regression.add(readTraffic(o.proxies.get(ctx, v, pause/2), v, s), v.Verdict(s.ID).Baseline, time.Now())
			o.latest.Store(new(e))
		}
		if backoff.Pause(ctx, pause) != nil {
			return
		}
	}
}

func (o *observer) observes(s *state.Service) bool {
	return s.Trial != nil && s.Trial.Revision == o.trial.Revision && s.Trial.StartedAt.Equal(o.trial.StartedAt)
}

// requestsFor returns none for a service with a readiness probe, which says better what a good response is.
func requestsFor(v *state.View, s *state.Service) []assignment.RouteRequest {
	if v.RunOf(s).HasReadinessProbe() {
		return nil
	}
	return assignment.RouteRequests(s.ActiveRoutes)
}

// ask returns nothing if the node cannot say.
func (o *observer) ask(ctx context.Context, t *state.Task, requests []assignment.RouteRequest, timeout time.Duration) []assignment.Response {
	return o.send(ctx, t, assignment.RouteCheck{TaskID: t.ID, Requests: requests, Timeout: timeout})
}

func (o *observer) send(ctx context.Context, t *state.Task, c assignment.RouteCheck) []assignment.Response {
	count := len(c.Requests) + len(c.Ports)
	if count == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout+pollTimeout)
	defer cancel()
	responses, err := o.CheckRoutes(ctx, t.NodeID, c)
	if err != nil || len(responses) != count {
		o.Log.Debug("failed to check the routes of a task", "task", t.ID, "error", err)
		return nil
	}
	return responses
}

// observe takes one round during the monitor period of the newest task, and for as long as the version is not healthy.
func (o *observer) observe(ctx context.Context, v *state.View, s *state.Service, e *observations) {
	task := newestReady(v, s, true)
	if isBeingReplaced := task == nil && query.ServiceStatus(v, s).DesiredTasks > 0; isBeingReplaced { // as in a drain
		e.traffic = e.traffic.suspended(time.Now())
		e.path = e.path.suspended(time.Now())
		return
	}
	isFirstRound := o.latest.Load() == nil // of a new leader
	hasFailures := e.traffic.state != healthy || e.path.state != healthy
	isDue := task != nil && (isFirstRound || hasFailures || time.Now().Before(monitoredUntil(s, task)))
	if !isDue {
		e.traffic = health{}
		e.path = health{}
		return
	}
	baseline := v.Verdict(s.ID).Baseline
	t := readTraffic(o.proxies.get(ctx, v, 0), v, s)
	e.trafficWarning = t.warning()
	var found health
	if comparesTraffic(v, s) {
		found = t.compare(baseline)
	}
	if stored := v.VerdictOf(s); isFirstRound && stored.InDoubt() && baseline.Recent.Requests > 0 {
		e.traffic = health{state: degraded, reason: stored.Reason, message: stored.Message}
	}
	// Only requests that succeed make it healthy again. Their proxy may have stopped reporting.
	if found.state == healthy && successes(t.updated) < degradedRequests {
		found = health{state: min(e.traffic.state, degraded), reason: e.traffic.reason, message: e.traffic.message}
	}
	e.traffic = found.following(e.traffic, time.Now())
	o.requestPaths(ctx, task, assignment.RequireFound(requestsFor(v, s), baseline.Found), baseline, e)
}

// comparesTraffic leaves a canary to the limits of its strategy. Before a blue-green switch, there are only testers.
func comparesTraffic(v *state.View, s *state.Service) bool {
	return isChecked(s) && !s.Rollout.Pending() && v.UpdateStrategy(s).Canary == nil
}

func isChecked(s *state.Service) bool {
	return s.ComparesResponses() && len(assignment.Service{Routes: s.ActiveRoutes}.PortChecks()) > 0
}

func (o *observer) requestPaths(ctx context.Context, t *state.Task, requests []assignment.RouteRequest, b state.Baseline, e *observations) {
	timeout := requestTimeout
	switch {
	case len(b.Routes) == 0 && len(e.working) == len(requests):
		return // there is nothing to compare, and no reason for a warning
	case len(b.Routes) == 0:
		timeout = baselineTimeout
	case len(b.Routes) >= len(requests) && o.latest.Load() != nil:
		asking := *e
		asking.askingSince = time.Now()
		o.latest.Store(&asking)
	}
	responses := o.ask(ctx, t, requests, timeout)
	if len(responses) < len(requests) { // that neither confirms a failure nor ends it
		e.path.state = min(e.path.state, degraded)
		e.path = e.path.following(e.path, time.Now())
		return
	}
	var found health
	e.working = nil
	e.found = nil
	e.pathWarning = ""
	for i, response := range responses {
		switch request := requests[i]; {
		case request.Accepts(response):
			e.working = append(e.working, request.Match)
			if response.Succeeds() {
				e.found = append(e.found, request.Match)
			}
		case slices.Contains(b.Routes, request.Match):
			found = health{state: unhealthy, reason: reasonFor(response), message: request.Describe(response)}
			if response == assignment.NoResponse {
				found.message += " within " + timeout.String()
			}
		default:
			e.pathWarning = request.Describe(response)
		}
	}
	e.path = found.following(e.path, time.Now())
	if found.state != healthy {
		e.failedRounds++
		e.lastFailure = found.message
	}
	if e.failedRounds > 1 {
		e.pathWarning = cmp.Or(e.pathWarning, "at times, "+e.lastFailure)
	}
}

func reasonFor(response assignment.Response) api.VerdictReason {
	if response == assignment.NoResponse {
		return api.VerdictNoResponse
	}
	return api.VerdictServerErrors
}
