package usage

import "time"

// The calls for what a node keeps on disk. Each takes a Selection as JSON, in the parameter "selection".
const (
	ArchivePath    = Path + "archive"  // Archive
	RequestLogPath = Path + "requests" // RequestLog
)

// Selection is a Query or a LogQuery whose names a manager has resolved.
type Selection struct {
	Since time.Time `json:"since"`
	Until time.Time `json:"until"`
	// AllServices replaces ServiceIDs, and includes services that have been removed.
	AllServices bool     `json:"allServices,omitempty"`
	ServiceIDs  []string `json:"serviceIDs,omitempty"`

	Step time.Duration `json:"step,omitempty"` // for ArchivePath
	Log  LogQuery      `json:"log,omitzero"`   // for RequestLogPath, which uses only Matches
}

// Steps returns how many begin in the range.
func (s Selection) Steps() int { return int((s.Until.Sub(s.Since) + s.Step - 1) / s.Step) }

// Archive is one node's part of Figures.
type Archive struct {
	Steps    []StepSums             `json:"steps"`
	Services map[string]ServiceSums `json:"services,omitempty"` // by ID
	Routes   []RouteSums            `json:"routes,omitempty"`
	Warnings []string               `json:"warnings,omitempty"`
}

// StepSums are the sums of the selected services in one step.
type StepSums struct {
	Host     HostSums    `json:"host,omitzero"`
	Tasks    Samples     `json:"tasks,omitzero"`
	Requests RequestSums `json:"requests,omitzero"`
}

// ServiceSums are the samples of a service's tasks.
type ServiceSums struct {
	Samples
	PeakAt time.Time `json:"peakAt"` // of memory
}

// Add adds other to s.
func (s *ServiceSums) Add(other ServiceSums) {
	if s.Count == 0 || other.PeakMemoryKiB > s.PeakMemoryKiB {
		s.PeakAt = other.PeakAt
	}
	s.Samples.Add(other.Samples)
}

// RouteKey identifies a route while it belongs to one service.
type RouteKey struct {
	ServiceID string `json:"serviceID"`
	Route     string `json:"route"` // see ingress.Route.Match
}

// RouteSums are the requests of a route.
type RouteSums struct {
	RouteKey
	RequestSums
	Failing []FailurePeriod `json:"failing,omitempty"`
}

// Batch is what a proxy hands to its daemon for the archive. It offers a batch until the daemon acknowledges it.
type Batch struct {
	ID string `json:"id"`
	// Repeated means that it was offered before, so that a daemon may have stored it.
	Repeated bool            `json:"repeated,omitempty"`
	Minutes  []RouteMinute   `json:"minutes,omitempty"`
	Requests []LoggedRequest `json:"requests,omitempty"`
}

// RouteMinute has requests of a route that have ended in one minute.
type RouteMinute struct {
	RouteKey
	RequestSums
	Time time.Time `json:"time"`
}
