package promoter

import (
	"context"
	"slices"
	"time"

	"shoal/api"
	"shoal/api/rollout"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// maxAskedTasks bounds the old tasks whose ports are read. All must listen, because a standby replica may not.
const maxAskedTasks = 3

// measure returns how the old version behaves. The update waits for it.
func (o *observer) measure(ctx context.Context, v *state.View, s *state.Service) state.Baseline {
	pending := v.NextVerdict(s)
	last := query.Deref(v.Verdict(s.ID))
	if isRetry := last.Result.Revision == s.Trial.Revision; isRetry {
		return pending.Baseline
	}
	var b state.Baseline
	if s.ComparesResponses() {
		b = o.measureRoutes(ctx, v, s, last)
	}
	if !v.HasLevel(state.BaselineLevel) {
		b.Found = nil
	} else if s.ComparesPorts() {
		b.Ports = o.measurePorts(ctx, v, s, last.Baseline.Ports)
	}
	return b
}

// measureRoutes uses the last result of the old version if it cannot be asked, as when it sleeps or has just crashed.
func (o *observer) measureRoutes(ctx context.Context, v *state.View, s *state.Service, last state.Verdict) state.Baseline {
	t := readTraffic(o.proxies.get(ctx, v, 0), v, s)
	b := state.Baseline{Total: t.oldTotal, Recent: t.old, Stalled: t.oldStalled}
	// After a failed update, the old version has not had the traffic of a whole window.
	wasInterrupted := last.Result.State == api.VerdictFailed || last.Result.InDoubt()
	if wasInterrupted && time.Since(last.UpdatedAt) < time.Minute && t.old.Failures == 0 && t.old.Requests < last.Baseline.Recent.Requests {
		b.Recent = last.Baseline.Recent
	}
	requests := oldRequests(v, s)
	var responses []assignment.Response
	if old := newestReady(v, s, false); old != nil {
		responses = o.ask(ctx, old, requests, baselineTimeout)
	}
	if responses == nil {
		b.Routes = matchesAmong(requestsFor(v, s), last.Working)
		b.Found = matchesAmong(requestsFor(v, s), last.Found)
	}
	for i, response := range responses {
		match := requests[i].Match
		if response.Succeeds() {
			b.Found = append(b.Found, match)
		}
		switch {
		case response.Works():
			b.Routes = append(b.Routes, match)
		case slices.Contains(last.Working, match), ratioOf(t.old).share() > errorMargin:
			// It is broken now, so its earlier requests are no measure for its successor.
			b.Total = state.RequestCount{}
			b.Recent = state.RequestCount{}
		}
	}
	return b
}

func matchesAmong(requests []assignment.RouteRequest, known []string) (matches []string) {
	for _, r := range requests {
		if slices.Contains(known, r.Match) {
			matches = append(matches, r.Match)
		}
	}
	return matches
}

// oldRequests are for the routes that both versions have, as the old one has them.
func oldRequests(v *state.View, s *state.Service) []assignment.RouteRequest {
	wanted := requestsFor(v, s)
	return slices.DeleteFunc(assignment.RouteRequests(s.PreviousRoutes), func(r assignment.RouteRequest) bool {
		return !slices.ContainsFunc(wanted, func(w assignment.RouteRequest) bool { return w.Match == r.Match })
	})
}

// measurePorts returns the published ports on which the old tasks listen, or those of the last baseline if none can be asked.
func (o *observer) measurePorts(ctx context.Context, v *state.View, s *state.Service, last []uint16) []uint16 {
	if v.RunOf(s).HasReadinessProbe() {
		return nil
	}
	targets := s.PublishedTargets()
	var closed []uint16
	asked := 0
	isMeasured := false
	for t := range v.TasksOfService(s.ID) {
		isOld := t.Revision <= s.Trial.Previous && s.RoleOf(t) != rollout.Retired && disruption.Available(v, t)
		if !isOld || asked == maxAskedTasks {
			continue
		}
		asked++
		for i, response := range o.send(ctx, t, assignment.RouteCheck{TaskID: t.ID, Ports: targets}) {
			isMeasured = true
			if response != assignment.Listening {
				closed = append(closed, targets[i])
			}
		}
	}
	var open []uint16
	for _, port := range targets {
		if !slices.Contains(closed, port) && (isMeasured || slices.Contains(last, port)) {
			open = append(open, port)
		}
	}
	return open
}

// recheckOld asks the old version again while the new one fails its requests, because the cause may be elsewhere.
func (o *observer) recheckOld(ctx context.Context, v *state.View, s *state.Service, e *observations) {
	old := newestReady(v, s, false)
	if old == nil || e.path.state == healthy && !hasRejectedTask(v, s) {
		e.oldFails = false
		e.oldAskedAt = time.Time{}
		return
	}
	o.latest.Store(new(*e)) // the requests may take a while
	baseline := v.Verdict(s.ID).Baseline
	requests := slices.DeleteFunc(assignment.RequireFound(oldRequests(v, s), baseline.Found), func(r assignment.RouteRequest) bool {
		return !slices.Contains(baseline.Routes, r.Match)
	})
	responses := o.ask(ctx, old, requests, baselineTimeout)
	e.oldAskedAt = time.Now()
	if e.oldAskedAt.Sub(e.oldFailedAt) >= errorTime { // the new version gets its usual time to recover too
		e.oldFails = false
	}
	for i, response := range responses {
		if !requests[i].Accepts(response) {
			e.oldFails = true
			e.oldFailedAt = e.oldAskedAt
		}
	}
}

// hasRejectedTask reports whether a new task is kept from starting by its responses.
func hasRejectedTask(v *state.View, s *state.Service) bool {
	for t := range v.TasksOfService(s.ID) {
		if t.Status.Response != 0 && t.Status.State == taskstate.Starting && t.Desired == taskstate.Running {
			return true
		}
	}
	return false
}
