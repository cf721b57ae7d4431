package problem

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// minRequests are judged together. On a quiet route, they may take several rounds.
	minRequests = 5
	// failingTime is for how long most requests must have failed. A single burst is no problem.
	failingTime = 30 * time.Second
	// hangTime is for how long requests must wait while none ends. It outlasts long polls.
	hangTime   = 5 * time.Minute
	proxyGrace = time.Minute
)

type routeKey struct{ serviceID, match string }

// requestHistory is what has become of the requests of a route.
type requestHistory struct {
	pending ingress.Outcomes // too few to judge yet
	// Most requests have failed from failingSince to failingAt.
	failingSince, failingAt time.Time
	// works means that fewer than a quarter of the last requests failed.
	works bool
	// stalledSince is since when requests have been waiting, and none has ended.
	stalledSince time.Time
	trend        errorTrend
}

func (h requestHistory) add(added ingress.Outcomes, now time.Time) requestHistory {
	h.pending = h.pending.Plus(added)
	h.trend = h.trend.add(added, now)
	h.stalledSince = cmp.Or(h.stalledSince, now)
	if added.Stalled < minRequests || added.Requests > 0 {
		h.stalledSince = now
	}
	batch := h.pending
	switch {
	case now.Sub(h.stalledSince) >= hangTime:
		return requestHistory{failingSince: h.stalledSince, failingAt: now, stalledSince: h.stalledSince, trend: h.trend}
	case batch.Requests < minRequests:
		return h
	case 2*batch.Failures > batch.Requests:
		return requestHistory{failingSince: cmp.Or(h.failingSince, now), failingAt: now, trend: h.trend}
	}
	return requestHistory{works: 4*batch.Failures < batch.Requests, trend: h.trend}
}

// addRequests returns the histories of the current routes.
func addRequests(v *state.View, old map[routeKey]requestHistory, added map[routeKey]ingress.Outcomes, now time.Time) map[routeKey]requestHistory {
	next := make(map[routeKey]requestHistory, len(old))
	for s := range v.ServicesRouted() {
		for _, r := range s.ActiveRoutes {
			if isOffline := isStopped(s) || v.InMaintenance(r.Host); isOffline { // its 503s must not count once it is back
				continue
			}
			key := routeKey{serviceID: s.ID, match: r.Match()}
			next[key] = old[key].add(added[key], now)
		}
	}
	return next
}

func routeObject(s *state.Service, name string) api.ProblemObject {
	return api.ProblemObject{Type: api.ObjectRoute, ID: s.ID, Name: name}
}

func failingRoutes(f facts) (found []condition) {
	for s := range f.view.ServicesRouted() {
		if isStopped(s) {
			continue
		}
		for _, r := range s.ActiveRoutes {
			if r.Port != 0 && !f.view.InMaintenance(r.Host) {
				found = append(found, failingRequests(f, s, r)...)
			}
		}
		found = append(found, closedPort(f.view, s)...)
	}
	return found
}

// failingRequests identifies a route by what it matches, so that renaming its service repairs nothing.
func failingRequests(f facts, s *state.Service, r ingress.Route) []condition {
	match := r.Match()
	key := "route/" + match
	history := f.samples.routes[routeKey{serviceID: s.ID, match: match}]
	c := condition{key: key, object: routeObject(s, match), stack: stackOf(s), since: history.failingSince, summary: "most requests to " + match + " fail"}
	hasLasted := history.failingAt.Sub(history.failingSince) >= failingTime
	failedAt := startOf(f.view, key, f.now)
	if hasLasted {
		failedAt = history.failingAt.Add(-checkEvery - sampleTimeout) // a sample counts the requests since the one before it
	}
	switch {
	case history.works:
		return nil
	case f.view.Problem(key) != nil && isReplacedSince(f.view, s, failedAt): // the stored fix could undo the repair
		c.cause = "the tasks of service " + s.Spec.Name + " have been replaced since, and too few requests have succeeded to confirm a repair"
		c.fix = fmt.Sprintf("send %d requests to %s", 2*minRequests, match)
		return []condition{c}
	case !hasLasted, history.failingAt.Before(query.Deref(s.Trial).StartedAt):
		return []condition{unknown(key)}
	}
	cause := "service " + s.Spec.Name + " responds with server errors, too late or not at all"
	fix := "shoal service logs --tail 50 " + s.Spec.Name
	reason := "errors"
	if name := r.ForwardAuth.Service; name != "" && !query.AuthResponds(f.view, r.ForwardAuth) {
		reason = "login"
		cause = "service " + name + " of forward_auth is missing or has no ready task"
		fix = "shoal route ls"
	} else if !hasReadyTask(f.view, s) && !hasNoReplicas(s) {
		reason = "tasks"
		cause = "service " + s.Spec.Name + " has no ready task"
		fix = "shoal why " + s.Spec.Name
	} else if failure := unreachablePort(f.samples, s, r); failure != "" {
		reason = "port"
		cause = fmt.Sprintf("a proxy cannot connect to port %d of service %s: %s", r.Port, s.Spec.Name, failure)
		fix = "shoal route ls"
	} else if undo := undoCommand(f.view, s); undo != "" {
		cause += " since its last update"
		fix += ` # to undo the update, run "` + undo + `"`
	}
	c.cause = cause
	c.fix = fix
	c.variant = variantOf(s, reason)
	return []condition{c}
}

// isReplacedSince reports whether s has ready tasks, and all of them have become ready after a time.
func isReplacedSince(v *state.View, s *state.Service, at time.Time) bool {
	for t := range v.TasksOfService(s.ID) {
		if isReady(v, t) && !t.ChangedAt().After(at) {
			return false
		}
	}
	return hasReadyTask(v, s)
}

// startOf prefers the stored start of a problem, because a new leader has not seen the earlier requests.
func startOf(v *state.View, key string, seenSince time.Time) time.Time {
	if stored := v.Problem(key); stored != nil {
		return stored.Problem.StartedAt
	}
	return seenSince
}

// undoCommand returns how to undo the update that has probably caused failures, or "".
func undoCommand(v *state.View, s *state.Service) string {
	switch verdict := v.VerdictOf(s); {
	case verdict.Is(api.VerdictRegressed), verdict.Is(api.VerdictFailed) && verdict.Previous != 0:
		return query.RollbackCommand(v, s)
	}
	return ""
}

// refusedRoutes finds the routes that stand in for what a label or manifest asks for.
func refusedRoutes(f facts) (found []condition) {
	for s := range f.view.ServicesRouted() {
		for _, r := range s.ActiveRoutes {
			if !r.IsRefusal() || isStopped(s) {
				continue
			}
			found = append(found, condition{
				key: "refused/" + r.Match(), object: routeObject(s, r.Match()), stack: stackOf(s), grace: retryTime,
				summary: fmt.Sprintf("all requests to %s get the status %d", r.Match(), r.Respond),
				cause:   "its labels or its manifest cannot be served as written, as their deploy has warned", fix: "shoal route ls",
			})
		}
	}
	return found
}

// unreachablePort returns the error that sorts first, so that it does not change between rounds.
func unreachablePort(latest *samples, s *state.Service, r ingress.Route) (first string) {
	for _, report := range latest.proxies {
		if reason := report.Services[s.ID].Unreachable[r.Port]; reason != "" {
			first = min(cmp.Or(first, reason), reason)
		}
	}
	return first
}

// closedPort finds a running task that has never accepted a connection on the port of a route, even if nobody sends requests.
func closedPort(v *state.View, s *state.Service) []condition {
	c := condition{
		key: "port/" + s.ID, object: serviceObject(s), stack: stackOf(s), grace: serviceGrace,
		summary: "service " + s.Spec.Name + " does not listen on the port of a route", fix: "shoal route ls",
	}
	isChecked := hasReadyTask(v, s)
	for t := range v.TasksOfService(s.ID) {
		switch {
		case t.Desired != taskstate.Running, v.Stranded(t):
		case t.Status.Available() && t.Status.Reason == taskstate.ReasonPortTimeout:
			c.cause = t.Status.Message
			c.fix = "shoal why " + s.Spec.Name
			return []condition{c}
		case t.Status.Available() && t.Status.ClosedPort != 0:
			c.cause = fmt.Sprintf("task %s accepts no connections on port %d", query.SlotName(s.Spec.Name, t), t.Status.ClosedPort)
			return []condition{c}
		case t.Status.Reason.Port(), t.Status.State < taskstate.Running:
			isChecked = false
		}
	}
	if !isChecked {
		return []condition{unknown(c.key)}
	}
	return nil
}

func failingProxies(f facts) (found []condition) {
	nodes := proxyNodes(f.view)
	if len(nodes) == 0 && f.view.HasRoutes() {
		return []condition{{
			key: "ingress", object: api.ProblemObject{Type: api.ObjectCluster, Name: "ingress"}, critical: true, grace: proxyGrace,
			summary: "no node serves the routes", cause: "no node meets the constraints of the route settings", fix: "shoal route settings",
		}}
	}
	for _, n := range nodes {
		key := "ingress/" + n.ID
		report, hasResponded := f.samples.proxies[n.ID]
		switch {
		case !hasResponded:
			found = append(found, unknown(key))
		case !report.Serving || len(report.Problems) > 0:
			name := query.NodeName(f.view, n.ID)
			found = append(found, condition{
				key: key, object: nodeObject(f.view, n.ID), critical: !report.Serving, grace: nodeGraceFor(n, proxyGrace),
				summary: "the ingress proxy on node " + name + " does not serve all routes",
				cause:   cmp.Or(strings.Join(report.Problems, "; "), "it is not running"), fix: "shoal route ls",
			})
		}
	}
	return found
}
