package usage

import (
	"errors"
	"fmt"
	"net/url"
	"time"
)

// A node keeps its figures for Week: by FineStep for the last day, and by CoarseStep before that.
const (
	Week       = 7 * 24 * time.Hour
	FineStep   = time.Minute
	CoarseStep = 10 * time.Minute
	// FineHours includes an hour more than a day, so that a whole day is always available.
	FineHours = 25
)

// MaxPoints is the most that Figures has. It allows for a day by the minute.
const MaxPoints = 1500

// FailingPercent is the share of a route's requests that must fail on a proxy, in one step, for a FailurePeriod.
const FailingPercent = 5

// Query selects Figures. Without a stack or services, it selects all services that the caller may see.
type Query struct {
	Stack    string
	Services []string // names or IDs
	Nodes    []string // names or IDs; default: all
	// Since defaults to an hour before Until, and Until to now. Both are limited to the last Week.
	Since, Until time.Time
	// Step is rounded up to what the nodes have kept, and to yield at most MaxPoints. The default yields at most 360.
	Step time.Duration
}

// Values returns the parameters of the request.
func (q Query) Values() url.Values {
	values := url.Values{"service": q.Services, "node": q.Nodes}
	if q.Stack != "" {
		values.Set("stack", q.Stack)
	}
	if q.Step != 0 {
		values.Set("step", q.Step.String())
	}
	setRange(values, q.Since, q.Until)
	return values
}

func setRange(values url.Values, since, until time.Time) {
	if !since.IsZero() {
		values.Set("since", since.UTC().Format(time.RFC3339Nano))
	}
	if !until.IsZero() {
		values.Set("until", until.UTC().Format(time.RFC3339Nano))
	}
}

// CheckRange refuses a range about which no node has anything. Either end may be zero.
func CheckRange(since, until, now time.Time) error {
	// The clock of a client may be slightly ahead.
	if since.After(now.Add(FineStep)) {
		return errors.New("since is in the future; use an earlier time, or a duration such as 1h")
	}
	if until.IsZero() {
		return nil
	}
	if !until.After(since) {
		return errors.New("until must be later than since")
	}
	if until.Before(now.Add(-Week)) {
		return fmt.Errorf("until is more than %.0f days ago, and nodes keep no more; use a later time", Week.Hours()/24)
	}
	return nil
}

// Figures are the requests and the usage in a range of time, merged from all nodes.
type Figures struct {
	// Since is the start of the first point, which may precede the requested time by less than a step.
	Since, Until time.Time
	Step         time.Duration
	// Points has one for every step, oldest first. The last may be incomplete.
	Points []Point
	// Services, Routes and Nodes have the totals of the range, sorted by name.
	Services []ServiceFigures
	Routes   []RouteFigures
	Nodes    []NodeFigures
	// Missing lists the nodes whose figures are not included.
	Missing []MissingNode `json:",omitempty"`
	// Warnings name nodes that have lost some of their figures.
	Warnings []string `json:",omitempty"`
}

// Point describes one step. A part that is nil is unknown, which is not the same as zero.
type Point struct {
	Time     time.Time       // start of the step
	Requests *RequestFigures `json:",omitempty"`
	Tasks    *TaskFigures    `json:",omitempty"`
	// Host is set only if the query selects one node.
	Host *HostFigures `json:",omitempty"`
}

// RequestFigures describe requests by what their clients got, whether or not a task received them.
type RequestFigures struct {
	Count, Failures int64
	Held            int64 // waited in the proxy for a task
	PerSecond       float64
	// The percentiles of the time from a request's arrival to its response header are zero without requests.
	P50, P95, P99 time.Duration
}

// ErrorPercent returns the share of failures.
func (r RequestFigures) ErrorPercent() float64 {
	return 100 * float64(r.Failures) / float64(max(r.Count, 1))
}

// TaskFigures describe the usage of tasks.
type TaskFigures struct {
	Replicas float64 // mean number of running tasks
	Mean     Amount  // of all tasks together
	Peak     Amount  // of any one task
}

// HostFigures describe all processes of a host.
type HostFigures struct {
	Mean, Peak, Capacity Amount
	// DiskUsed and DiskTotal are the bytes of the fullest disk, when it was fullest.
	DiskUsed, DiskTotal int64
}

// ServiceFigures are the totals of a service.
type ServiceFigures struct {
	ID, Name string
	// Reservation and Limit are the present ones, per task.
	Reservation, Limit Amount
	// Mean and Peak are per task. They are nil if no task was sampled.
	Mean, Peak *Amount `json:",omitempty"`
	// PeakAt is the start of the step, as the node has kept it, with the highest memory usage.
	PeakAt time.Time `json:",omitzero"`
	// Requests is nil if the service neither has routes nor had requests.
	Requests *RequestFigures `json:",omitempty"`
}

// RouteFigures are the totals of a route while it belonged to one service.
type RouteFigures struct {
	Route     string // see ingress.Route.Match
	ServiceID string
	Service   string // "": it has been removed, and belongs to no present stack
	// Removed means that the service no longer has the route, or no longer exists.
	Removed  bool `json:",omitempty"`
	Requests RequestFigures
	Failing  []FailurePeriod `json:",omitempty"` // oldest first
}

// FailurePeriod is a run of steps in which a route was failing. It counts only the proxies on which it was.
type FailurePeriod struct {
	Since, Until       time.Time
	Requests, Failures int64
}

// NodeFigures are the totals of a node. Its parts are nil if they are unknown.
type NodeFigures struct {
	ID, Name string
	Tasks    *TaskFigures `json:",omitempty"`
	Host     *HostFigures `json:",omitempty"`
}
