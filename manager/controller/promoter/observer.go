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

// suspicion is a sign that a version is bad. The zero value is none.
type suspicion struct {
	reason    api.VerdictReason
	message   string
	isCertain bool // it is more than chance
	// It was first seen at since, and has been confirmed until seenAt.
	since, seenAt time.Time
}

// following dates s as the next observation after previous.
func (s suspicion) following(previous suspicion, now time.Time) suspicion {
	if s.reason != "" {
		s.since = cmp.Or(previous.since, now)
		s.seenAt = now
	}
	return s
}

// suspended keeps s without counting the time since it was last seen.
func (s suspicion) suspended(now time.Time) suspicion {
	if s.reason != "" {
		s.since = s.since.Add(now.Sub(s.seenAt))
		s.seenAt = now
	}
	return s
}

// evidence is what an observer has found. It is immutable.
type evidence struct {
	baseline state.Baseline
	// traffic is about the requests of clients, and path about those of the observer.
	traffic, path suspicion
	// askingSince is set while the observer waits for a response.
	askingSince                 time.Time
	trafficWarning, pathWarning string
	failedRounds                int
	lastFailure                 string
	working                     []string // see state.Verdict
	probation                   probation
}

// observer collects the evidence about one trial of a routed service.
type observer struct {
	Judge
	proxies   proxyCache
	serviceID string
	trial     state.UpdateTrial
	latest    atomic.Pointer[evidence] // nil before the first round
	stop      context.CancelFunc
}

func (o *observer) run(ctx context.Context) {
	var e evidence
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
		case isOpen(v, s):
			o.observe(ctx, v, s, &e)
			o.latest.Store(new(e))
		default:
			pause = usage.RecentWindow
			e.probation = e.probation.add(readTraffic(o.proxies.get(ctx, v, pause/2), v, s), v.Verdict(s.ID).Baseline, time.Now())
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

// measure returns how the old version behaves. The update waits for it.
func (o *observer) measure(ctx context.Context, v *state.View, s *state.Service) state.Baseline {
	pending := v.NextVerdict(s)
	last := query.Deref(v.Verdict(s.ID))
	isRetry := last.Result.Revision == s.Trial.Revision
	if !s.ComparesResponses() || isRetry {
		return pending.Baseline
	}
	t := readTraffic(o.proxies.get(ctx, v, 0), v, s)
	b := state.Baseline{Total: t.oldTotal, Recent: t.old, Stalled: t.oldStalled}
	// After a failed update, the old version has not had the traffic of a whole window.
	wasInterrupted := last.Result.State == api.VerdictFailed || last.Result.InDoubt()
	if wasInterrupted && time.Since(last.UpdatedAt) < time.Minute && t.old.Failures == 0 && t.old.Requests < last.Baseline.Recent.Requests {
		b.Recent = last.Baseline.Recent
	}
	old := newestReady(v, s, false)
	if old == nil {
		followsFailure := s.Trial.Previous != s.PreviousRevision || s.Trial.Previous == last.Result.Previous // which may have replaced the last good task
		if s.WakesOnConnection() || followsFailure {
			b.Routes = pending.Working
		}
		return b
	}
	wanted := requestsFor(v, s)
	requests := slices.DeleteFunc(assignment.RouteRequests(s.PreviousRoutes), func(r assignment.RouteRequest) bool {
		return !slices.ContainsFunc(wanted, func(w assignment.RouteRequest) bool { return w.Match == r.Match })
	})
	for i, response := range o.ask(ctx, old, requests, baselineTimeout) {
		switch match := requests[i].Match; {
		case response.Works():
			b.Routes = append(b.Routes, match)
		case slices.Contains(pending.Working, match), ratioOf(t.old).share() > errorMargin:
			// It is broken now, so its earlier requests are no measure for its successor.
			b.Total = state.RequestCount{}
			b.Recent = state.RequestCount{}
		}
	}
	return b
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
	if len(requests) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout+pollTimeout)
	defer cancel()
	responses, err := o.CheckRoutes(ctx, t.NodeID, assignment.RouteCheck{TaskID: t.ID, Requests: requests, Timeout: timeout})
	if err != nil || len(responses) != len(requests) {
		o.Log.Debug("failed to check the routes of a task", "task", t.ID, "error", err)
		return nil
	}
	return responses
}

// observe takes one round during the monitor period of the newest task, and for as long as a suspicion lasts.
func (o *observer) observe(ctx context.Context, v *state.View, s *state.Service, e *evidence) {
	task := newestReady(v, s, true)
	if isBeingReplaced := task == nil && query.ServiceStatus(v, s).DesiredTasks > 0; isBeingReplaced { // as in a drain
		e.traffic = e.traffic.suspended(time.Now())
		e.path = e.path.suspended(time.Now())
		return
	}
	isFirstRound := o.latest.Load() == nil // of a new leader
	isSuspect := e.traffic.reason != "" || e.path.reason != ""
	isDue := task != nil && (isFirstRound || isSuspect || time.Now().Before(monitoredUntil(s, task)))
	if !isDue {
		e.traffic = suspicion{}
		e.path = suspicion{}
		return
	}
	baseline := v.Verdict(s.ID).Baseline
	t := readTraffic(o.proxies.get(ctx, v, 0), v, s)
	e.trafficWarning = t.warning()
	var found suspicion
	if comparesTraffic(v, s) {
		found = t.compare(baseline)
	}
	if stored := v.VerdictOf(s); isFirstRound && stored.InDoubt() && baseline.Recent.Requests > 0 {
		e.traffic = suspicion{reason: stored.Reason, message: stored.Message}
	}
	// Only requests that succeed end a suspicion. Their proxy may have stopped reporting.
	if found.reason == "" && successes(t.updated) < doubtRequests {
		found = suspicion{reason: e.traffic.reason, message: e.traffic.message}
	}
	e.traffic = found.following(e.traffic, time.Now())
	o.requestPaths(ctx, task, requestsFor(v, s), baseline, e)
}

// comparesTraffic leaves a canary to the limits of its strategy. Before a blue-green switch, there are only testers.
func comparesTraffic(v *state.View, s *state.Service) bool {
	return isChecked(s) && !s.Rollout.Pending() && v.UpdateStrategy(s).Canary == nil
}

func isChecked(s *state.Service) bool {
	return s.ComparesResponses() && len(assignment.Service{Routes: s.ActiveRoutes}.PortChecks()) > 0
}

func (o *observer) requestPaths(ctx context.Context, t *state.Task, requests []assignment.RouteRequest, b state.Baseline, e *evidence) {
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
	if len(responses) < len(requests) { // that neither confirms a suspicion nor ends it
		e.path.isCertain = false
		e.path = e.path.following(e.path, time.Now())
		return
	}
	var found suspicion
	e.working = nil
	e.pathWarning = ""
	for i, response := range responses {
		switch request := requests[i]; {
		case response.Works():
			e.working = append(e.working, request.Match)
		case slices.Contains(b.Routes, request.Match):
			found = suspicion{reason: reasonFor(response), message: request.Describe(response), isCertain: true}
			if response == assignment.NoResponse {
				found.message += " within " + timeout.String()
			}
		default:
			e.pathWarning = request.Describe(response)
		}
	}
	e.path = found.following(e.path, time.Now())
	if found.reason != "" {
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
