package usage

import (
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/text/lazyregexp"
)

const (
	// SlowRequest is the time to the response header from which a proxy logs a request that has not failed.
	SlowRequest = time.Second
	// MaxLogEntries is the most that a RequestLog has.
	MaxLogEntries = 1000
	// MaxRequestID is the length of the longest request ID.
	MaxRequestID = 128
)

// LoggedRequest is a request that has failed or was slow.
type LoggedRequest struct {
	Time time.Time // of its arrival
	ID   string
	// Path is escaped, has no query, and may be cut short.
	Method, Host, Path string
	Status             int           // 499: the client left
	Latency            time.Duration // until the response header
	// Reason says what went wrong, unless the status is the task's own response.
	Reason             string `json:",omitempty"`
	Route              string // see ingress.Route.Match
	ServiceID, Service string
	TaskID             string `json:",omitempty"` // that has responded
	Node               string `json:",omitempty"` // name of the proxy's node
	// Omitted counts later requests with this route and status that were left out of the log.
	Omitted int64 `json:",omitempty"`
}

// RequestLog has the newest requests that match a LogQuery, oldest first.
type RequestLog struct {
	Requests []LoggedRequest
	// Truncated means that earlier requests match too.
	Truncated bool `json:",omitempty"`
	// KeptSince is the time from which all proxies that have responded have their logs.
	KeptSince time.Time `json:",omitzero"`
	// Missing lists the ingress nodes whose requests are not included.
	Missing []MissingNode `json:",omitempty"`
	// Warnings name nodes that have lost some of their requests.
	Warnings []string `json:",omitempty"`
}

// KeepNewest sorts the requests by time, and drops the oldest ones beyond MaxLogEntries.
func (l *RequestLog) KeepNewest() {
	slices.SortStableFunc(l.Requests, func(a, b LoggedRequest) int { return a.Time.Compare(b.Time) })
	if excess := len(l.Requests) - MaxLogEntries; excess > 0 {
		l.Requests = slices.Delete(l.Requests, 0, excess)
		l.Truncated = true
	}
}

// LogQuery selects logged requests. Fields that are zero select all that the caller may see.
type LogQuery struct {
	Stack        string
	Services     []string // names or IDs
	Host         string   // of the request or of its route
	Status       string   // such as "502" or "5xx"
	ID           string
	Since, Until time.Time
}

// Values returns the parameters of the request.
func (q LogQuery) Values() url.Values {
	values := url.Values{"service": q.Services}
	for name, value := range map[string]string{"stack": q.Stack, "host": q.Host, "status": q.Status, "id": q.ID} {
		if value != "" {
			values.Set(name, value)
		}
	}
	setRange(values, q.Since, q.Until)
	return values
}

// Matches applies Host, Status and ID.
func (q LogQuery) Matches(r LoggedRequest) bool {
	hasID := q.ID == "" || r.ID == q.ID
	hasHost := q.Host == "" || r.Host == q.Host || RouteHost(r.Route) == q.Host
	hasStatus := strings.HasPrefix(strconv.Itoa(r.Status), strings.TrimRight(q.Status, "x"))
	return hasID && hasHost && hasStatus
}

// RouteHost returns the host of an ingress.Route.Match.
func RouteHost(route string) string {
	if end := strings.IndexAny(route, "/,"); end >= 0 {
		return route[:end]
	}
	return route
}

var statusPattern = lazyregexp.New(`^[1-5](xx|\d\d)$`)

// CheckStatus refuses what is neither a status nor a class of them.
func CheckStatus(text string) error {
	if !statusPattern.MatchString(text) {
		return errors.New(`must be a status such as "502", or a class such as "5xx"`)
	}
	return nil
}

// ErrRequestID describes what IsRequestID accepts.
var ErrRequestID = errors.New("must be the value of an X-Request-Id header: 1 to 128 letters, digits or characters of -_.:=+/@")

// IsRequestID reports whether a proxy keeps this value of X-Request-Id.
func IsRequestID(text string) bool {
	for _, c := range []byte(text) {
		isLetter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		isDigit := c >= '0' && c <= '9'
		if !isLetter && !isDigit && strings.IndexByte("-_.:=+/@", c) < 0 {
			return false
		}
	}
	return text != "" && len(text) <= MaxRequestID
}
