package portcheck

import (
	"context"
	"fmt"
	"time"

	"shoal/api/assignment"
	"shoal/internal/backoff"
	"shoal/internal/taskstate"
)

const (
	// firstTimeout is how soon a request that hangs is reported. Each further attempt gets twice as long, up to maxTimeout.
	firstTimeout = 5 * time.Second
	maxTimeout   = time.Minute
)

// awaitResponses repeats each request until it has worked once. The leader decides how long that may take.
func (c Check) awaitResponses(ctx context.Context, report func(Status)) {
	for _, request := range c.Requests {
		c.awaitResponse(ctx, request, report)
	}
	if ctx.Err() == nil {
		report(Status{})
	}
}

func (c Check) awaitResponse(ctx context.Context, request assignment.RouteRequest, report func(Status)) {
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: time.Second}
	var last assignment.Response
	reports := 0
	for timeout := firstTimeout; ; timeout = min(2*timeout, maxTimeout) {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		got := c.Send(attempt, c.Addr, request)
		cancel()
		if got.Works() || ctx.Err() != nil {
			return
		}
		if got != last && reports < maxReports {
			last = got
			reports++
			message := fmt.Sprintf("%s%d: %s", taskstate.MessagePortClosed, request.Port, request.Describe(got))
			report(Status{Reason: taskstate.ReasonPortClosed, Message: message, Response: got})
		}
		if pause.Wait(ctx) != nil {
			return
		}
	}
}
