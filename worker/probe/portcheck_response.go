package probe

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/backoff"
)

const (
	// firstTimeout is how soon a request that hangs is reported. Each further attempt gets twice as long, up to maxTimeout.
	firstTimeout = 5 * time.Second
	maxTimeout   = time.Minute
	// warmUpTime is limited, because a 503 can also be a maintenance page, or an outage of one path.
	warmUpTime = time.Minute
	// warmUpTimeout is short, because a path that is slow or never responds must not delay every start.
	warmUpTimeout = time.Second
)

// awaitResponses repeats each request until it has worked once. The leader decides how long that may take.
func (c PortCheck) awaitResponses(ctx context.Context, report func(PortStatus)) {
	for _, request := range c.Requests {
		c.awaitResponse(ctx, request, report)
	}
	c.awaitWarmUp(ctx, report)
	if ctx.Err() == nil {
		report(PortStatus{})
	}
}

func (c PortCheck) awaitResponse(ctx context.Context, request assignment.RouteRequest, report func(PortStatus)) {
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: time.Second}
	var last assignment.Response
	reports := 0
	for timeout := firstTimeout; ; timeout = min(2*timeout, maxTimeout) {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		got, redirect := c.Send(attempt, c.Addr, request)
		cancel()
		if request.Accepts(got) || ctx.Err() != nil {
			return
		}
		if got != last && reports < maxReports {
			last = got
			reports++
			message := describeResponse(request, got)
			if redirect != "" {
				message += fmt.Sprintf(" after a redirect to %.100s", redirect)
			}
			report(PortStatus{Reason: taskstate.ReasonPortClosed, Message: message, Response: got})
		}
		if pause.Wait(ctx) != nil {
			return
		}
	}
}

func describeResponse(request assignment.RouteRequest, got assignment.Response) string {
	return fmt.Sprintf("%s%d: %s", taskstate.MessagePortClosed, request.Port, request.Describe(got))
}

// awaitWarmUp reports no Response, because the task is not failing, and proxies should hold requests for it.
func (c PortCheck) awaitWarmUp(ctx context.Context, report func(PortStatus)) {
	var limit time.Duration
	for _, p := range c.Ports {
		limit = max(limit, cmp.Or(p.Timeout, warmUpTime))
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: time.Second}
	for _, request := range c.WarmUp {
		for isFirst := true; c.isWarmingUp(ctx, request); isFirst = false {
			if isFirst {
				report(PortStatus{Reason: taskstate.ReasonPortClosed, Message: describeResponse(request, http.StatusServiceUnavailable)})
			}
			if pause.Wait(ctx) != nil {
				return
			}
		}
	}
}

func (c PortCheck) isWarmingUp(ctx context.Context, request assignment.RouteRequest) bool {
	ctx, cancel := context.WithTimeout(ctx, warmUpTimeout)
	defer cancel()
	got, _ := c.Send(ctx, c.Addr, request)
	return got == http.StatusServiceUnavailable
}
