package proxy

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"syscall"
	"time"

	"shoal/api/usage"
)

// The lengths at which the text of a client is cut in the log of failed and slow requests.
const (
	maxLoggedMethod = 16
	maxLoggedText   = 256
)

// record adds the request to the journal, by what its client got. A stream is recorded when it begins, and others when they end.
func (x *exchange) record() {
	hasService := x.route != nil && x.route.pool.id != ""
	if x.isRecorded || !hasService {
		return
	}
	x.isRecorded = true
	hasFailed, reason := x.failure()
	end := endedRequest{
		key: usage.RouteKey{ServiceID: x.route.pool.id, Route: x.route.outcomes.match},
		at:  time.Now(), latency: x.headerLatency, hasFailed: hasFailed, wasHeld: x.wasHeld,
	}
	if hasFailed || x.headerLatency >= usage.SlowRequest {
		end.logged = x.logged(end.key, reason)
	}
	x.proxy.journal.add(end)
}

// failure returns no reason for a status that the task has sent. No reason has an address of the cluster.
func (x *exchange) failure() (hasFailed bool, reason string) {
	isServerError := x.status >= http.StatusInternalServerError
	isAbandoned := x.status == statusClientClosed && !x.uploading() && x.headerLatency >= abandonTime
	switch {
	case isServerError && x.maintenance != nil:
		return true, "maintenance"
	case isServerError:
		return true, x.gatewayReason
	case x.response == nil:
		return isAbandoned, reasonIf(isAbandoned, "the client left without a response")
	case x.brokeOff():
		return true, "the response broke off"
	case x.isCall:
		return x.callFailed(), reasonIf(x.callFailed(), "gRPC error")
	}
	return !x.succeeded, reasonIf(!x.succeeded, "gRPC error")
}

func reasonIf(applies bool, reason string) string {
	if applies {
		return reason
	}
	return ""
}

// gatewayReason describes the error of a request to a task.
func gatewayReason(err error) string {
	switch {
	case errors.Is(err, errNoTask):
		return "no task was ready"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the task refused the connection"
	case errors.As(err, new(dialError)):
		return "cannot connect to the task"
	case isTimeout(err):
		return "the task did not respond in time"
	}
	return "the task sent no valid response"
}

// logged leaves out the client's address, the query and all headers. It copies text, which may be part of a large header.
func (x *exchange) logged(key usage.RouteKey, reason string) *usage.LoggedRequest {
	clipped := func(text string, limit int) string { return strings.Clone(text[:min(len(text), limit)]) }
	r := &usage.LoggedRequest{
		Time: x.startedAt.UTC(), ID: strings.Clone(x.id[0]), Status: x.status, Latency: x.headerLatency,
		Method: clipped(x.in.Method, maxLoggedMethod), Host: clipped(x.host, maxLoggedText), Path: clipped(x.loggedPath(), maxLoggedText),
		Reason: cmp.Or(reason, reasonIf(x.wasHeld, "waited for a task")), Route: key.Route, ServiceID: key.ServiceID, Service: x.route.service,
	}
	if x.backend != nil {
		r.TaskID = x.backend.id
	}
	return r
}

func (x *exchange) loggedPath() string {
	path, _, _ := strings.Cut(x.in.URL.EscapedPath(), ";") // such as ;jsessionid=
	return path
}
