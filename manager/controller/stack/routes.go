package stack

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// CheckRoutes has a node send requests to one of its tasks.
type CheckRoutes func(ctx context.Context, nodeID string, check assignment.RouteCheck) ([]assignment.Response, error)

const (
	// faultTime is for how long a route of a restored version must fail. A cold one may need that long.
	faultTime      = 30 * time.Second
	requestTimeout = 10 * time.Second
	// recheckEvery is the pause between the checks of a stack whose routes have failed.
	recheckEvery = 10 * time.Second
)

// routeChecks requests the routes of the stacks whose rollback has converged. Running tasks do
// not show that an old version works on data that has been migrated.
type routeChecks struct {
	check   CheckRoutes
	store   Store
	running sync.WaitGroup

	mu      sync.Mutex
	byStack map[string]*routeResult
}

type routeResult struct {
	since  time.Time // identifies the rollback
	doneAt time.Time // zero while the requests are being sent
	fault  string
}

// review replaces the outcome of a rollback that has converged, unless its routes work. It does not block.
func (c *routeChecks) review(ctx context.Context, v *state.View, name string, out outcome, now time.Time) outcome {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := v.Stack(name)
	if !out.converged || s.Rollback == nil || c.check == nil || len(requestsOf(v, name)) == 0 {
		delete(c.byStack, name)
		return out
	}
	result := c.byStack[name]
	isStale := result == nil || !result.since.Equal(s.Since) || !result.doneAt.IsZero() && now.Sub(result.doneAt) >= recheckEvery
	if isStale {
		result = c.start(ctx, s)
	}
	switch {
	case result.doneAt.IsZero():
		return outcome{due: now.Add(spacing)}
	case result.fault == "":
		return out
	case s.Phase == stackspec.Failed && s.Rollback.RouteFault != "":
		return outcome{due: result.doneAt.Add(recheckEvery)}
	}
	return failRoutes(v, s, now, result.fault)
}

func (c *routeChecks) start(ctx context.Context, s *state.Stack) *routeResult {
	result := &routeResult{since: s.Since}
	c.byStack[s.Name] = result
	hasFailed := s.Rollback.RouteFault != ""
	c.running.Go(func() {
		deadline := time.Now().Add(faultTime)
		fault := c.firstFault(ctx, s)
		for fault != "" && !hasFailed && time.Now().Before(deadline) && backoff.Pause(ctx, time.Second) == nil {
			fault = c.firstFault(ctx, s)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		result.fault = fault
		result.doneAt = time.Now()
	})
	return result
}

// firstFault keeps the stored fault if a node cannot send the requests, because that shows no repair.
func (c *routeChecks) firstFault(ctx context.Context, s *state.Stack) (fault string) {
	v := c.store.View()
	for _, check := range requestsOf(v, s.Name) {
		limited, cancel := context.WithTimeout(ctx, 2*requestTimeout)
		responses, err := c.check(limited, v.Task(check.TaskID).NodeID, check)
		cancel()
		if err != nil || len(responses) != len(check.Requests) {
			fault = s.Rollback.RouteFault
			continue
		}
		if i := slices.IndexFunc(responses, func(r assignment.Response) bool { return !r.Works() }); i >= 0 {
			return check.Requests[i].Describe(responses[i])
		}
	}
	return fault
}

// requestsOf returns the requests that have worked before, for one ready task of each service of a stack.
func requestsOf(v *state.View, stack string) (checks []assignment.RouteCheck) {
	for _, s := range sorted(v, stack) {
		verdict := query.Deref(v.Verdict(s.ID))
		requests := slices.DeleteFunc(assignment.RouteRequests(s.ActiveRoutes), func(r assignment.RouteRequest) bool {
			return !slices.Contains(verdict.Working, r.Match) && !slices.Contains(verdict.Baseline.Routes, r.Match)
		})
		for t := range v.TasksOfService(s.ID) {
			if len(requests) > 0 && disruption.Available(v, t) && s.RoleOf(t) == rollout.Active {
				checks = append(checks, assignment.RouteCheck{TaskID: t.ID, Requests: requests, Timeout: requestTimeout})
				break
			}
		}
	}
	return checks
}

// failRoutes does not judge a revision again that has worked before a release's hooks.
func failRoutes(v *state.View, s *state.Stack, now time.Time, fault string) outcome {
	next := *s
	next.Rollback = new(*s.Rollback)
	next.Rollback.RouteFault = fault
	message := "the restored version runs, but " + fault + dataNote(v, s)
	if s.Message != "" {
		message = s.Message + "; then the rollback failed: " + message
	}
	revision := cmp.Or(query.Deref(v.StackRevision(s.Name, s.Revision)).Outcome, stackspec.Failed)
	out := settle(v, &next, now, stackspec.Failed, revision, message)
	out.failed = true
	return out
}

// reset ends a term.
func (c *routeChecks) reset() {
	c.running.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.byStack)
}
