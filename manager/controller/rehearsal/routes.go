package rehearsal

import (
	"context"
	"slices"
	"sync"
	"time"

	"shoal/api/rollout"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/manager/controller/clone"
	"shoal/manager/plan/confine"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

const (
	requestTimeout = 10 * time.Second
	// errorTime is for how long a route of the clone may respond with an error, and startTime for how long it may seem to start.
	errorTime = 10 * time.Second
	startTime = time.Minute
	// watchEvery is the pause between the requests during an update, and minOutage the shortest gap that is reported.
	watchEvery = 200 * time.Millisecond
	minOutage  = time.Second
)

// baseline has the requests that the source serves, by the name of their service in the clone.
type baseline map[string][]assignment.RouteRequest

// verb says what a check has shown. Without routes, that is only that the tasks run.
func (b baseline) verb() string {
	if len(b) == 0 {
		return "runs"
	}
	return "serves"
}

// askSource requests each route of the source once, as a deploy does.
func (r *run) askSource(ctx context.Context) baseline {
	v := r.Store.View()
	found := baseline{}
	for _, s := range clone.Services(v, r.stack) {
		name := confine.Name(&state.Clone{Stack: r.clone, Source: r.stack}, s.Spec.Name)
		requests := assignment.RouteRequests(s.ActiveRoutes)
		for i, response := range r.ask(ctx, v, s, requests) {
			if response.Works() {
				requests[i].MustExist = response.Succeeds()
				found[name] = append(found[name], requests[i])
			}
		}
	}
	return found
}

// ask returns nil if the service has no ready task, or if its node cannot send the requests.
func (r *run) ask(ctx context.Context, v *state.View, s *state.Service, requests []assignment.RouteRequest) []assignment.Response {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTimeout)
	defer cancel()
	for t := range v.TasksOfService(s.ID) {
		if len(requests) == 0 || !disruption.Available(v, t) || s.RoleOf(t) != rollout.Active {
			continue
		}
		responses, err := r.CheckRoutes(ctx, t.NodeID, assignment.RouteCheck{TaskID: t.ID, Requests: requests, Timeout: requestTimeout})
		if err == nil && len(responses) == len(requests) {
			return responses
		}
	}
	return nil
}

// failure is a request that the clone does not serve.
type failure struct {
	fault
	response assignment.Response
}

// firstFailure leaves out the routes that a service no longer has. It sends the others to the port that they have now.
func (r *run) firstFailure(ctx context.Context, name string, wanted []assignment.RouteRequest) *failure {
	v := r.Store.View()
	s := v.ServiceByName(name)
	if s == nil || s.Spec.Mode.Replicated != nil && s.Replicas() == 0 {
		return nil
	}
	var requests []assignment.RouteRequest
	for _, current := range assignment.RouteRequests(s.ActiveRoutes) {
		if i := slices.IndexFunc(wanted, func(w assignment.RouteRequest) bool { return w.Match == current.Match }); i >= 0 {
			request := wanted[i]
			request.Port = current.Port
			request.Protocol = current.Protocol
			request.Path = current.Path
			requests = append(requests, request)
		}
	}
	responses := r.ask(ctx, v, s, requests)
	for i, request := range requests {
		response := assignment.NoResponse
		if responses != nil {
			response = responses[i]
		}
		if !request.Accepts(response) {
			return &failure{fault{message: "service " + name + ": " + request.Describe(response), service: s}, response}
		}
	}
	return nil
}

func (r *run) anyFailure(ctx context.Context, b baseline) *failure {
	for name, requests := range b {
		if f := r.firstFailure(ctx, name, requests); f != nil {
			return f
		}
	}
	return nil
}

// checkResponses asks once.
func (r *run) checkResponses(ctx context.Context, b baseline) *fault {
	if f := r.anyFailure(ctx, b); f != nil {
		return &f.fault
	}
	return nil
}

// awaitResponses returns nil as soon as the clone serves all requests of the baseline.
func (r *run) awaitResponses(ctx context.Context, b baseline) *fault {
	began := time.Now()
	for {
		f := r.anyFailure(ctx, b)
		if f == nil {
			return nil
		}
		limit := errorTime
		if f.response.MayBeStarting() {
			limit = startTime
		}
		if time.Since(began) >= limit || backoff.Pause(ctx, time.Second) != nil {
			return &f.fault
		}
	}
}

// watchRoutes keeps requesting the routes. stop returns the longest time between two good responses of a service, or 0 if that was short.
func (r *run) watchRoutes(ctx context.Context, b baseline) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	gaps := make(chan time.Duration, len(b))
	for name, requests := range b {
		watchers.Go(func() { gaps <- r.longestGap(ctx, name, requests) })
	}
	return func() (outage time.Duration) {
		cancel()
		watchers.Wait()
		close(gaps)
		for gap := range gaps {
			if gap >= minOutage {
				outage = max(outage, gap)
			}
		}
		return outage
	}
}

func (r *run) longestGap(ctx context.Context, name string, requests []assignment.RouteRequest) (longest time.Duration) {
	since := time.Now()
	for {
		began := time.Now()
		isServed := r.firstFailure(ctx, name, requests) == nil
		isServed = isServed && time.Since(began) < requestTimeout // a check has several requests, and reports the first if a later one hangs
		longest = max(longest, time.Since(since))
		if backoff.Pause(ctx, watchEvery) != nil {
			return longest
		}
		if isServed {
			since = time.Now()
		}
	}
}
