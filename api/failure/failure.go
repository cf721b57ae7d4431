// Package failure declares the history of crashes, restarts, failed job runs and failed deploys.
package failure

import (
	"fmt"
	"time"
)

// Path is the route of the history.
const Path = "/shoal/v1/failures"

// The bounds of the history: in all, and for each kind of failure of one service or stack.
const (
	MaxRecords = 1000
	MaxOfKind  = 20
)

// Kind is what went wrong.
type Kind string

// The kinds. All but the last two are about one container.
const (
	Crash     Kind = "crash"
	OOM       Kind = "oom"
	Unhealthy Kind = "unhealthy" // stopped by a health check or a probe
	Start     Kind = "start"     // it could not be created or started
	Exit      Kind = "exit"      // it exited with 0, but is meant to keep running
	Job       Kind = "job"
	Deploy    Kind = "deploy"
)

// OfContainer reports whether the kind is about one container.
func (k Kind) OfContainer() bool { return k != Job && k != Deploy }

// Failure is one record. It has the names of that time, because it outlives the objects.
type Failure struct {
	ID   string
	At   time.Time
	Kind Kind
	// ServiceID and Service are empty for the deploy of a stack or a chart.
	ServiceID, Service string `json:",omitempty"`
	Stack              string `json:",omitempty"`
	Revision           uint64 `json:",omitempty"`
	// Task is the name of the slot, such as web.1. For a deploy, it is the task at fault.
	TaskID, Task, Node string `json:",omitempty"`
	// Container names an init container or a sidecar.
	Container string `json:",omitempty"`
	// InPlace means that the container was restarted within its task.
	InPlace  bool `json:",omitempty"`
	ExitCode int  `json:",omitempty"`
	Message  string
	// Logs are the last lines of output, without the values of the service's secrets.
	Logs string `json:",omitempty"`
}

// OfStack reports whether the record is about the deploy of a stack or a chart.
func (f Failure) OfStack() bool { return f.Kind == Deploy && f.ServiceID == "" }

// Cause is the task that has kept a service from converging. It is zero if there is none with a container.
type Cause struct {
	// Task is the name of the slot, such as web.1.
	TaskID, Task string `json:",omitempty"`
	// Message is the task's error, or the last result of its probe.
	Message string `json:",omitempty"`
	// Logs are the last lines of output, without the values of the service's secrets.
	Logs string `json:",omitempty"`
}

// Totals count since a service was created.
type Totals struct {
	// Restarts counts containers that ended unexpectedly or could not start. It includes OOMKills.
	Restarts, OOMKills        int `json:",omitempty"`
	FailedRuns, FailedDeploys int `json:",omitempty"`
}

// Summary counts the failures of a service, including those without a record.
type Summary struct {
	Totals
	// LastDay counts the failures in the current hour and the 24 before it.
	LastDay int `json:",omitempty"`
	// Crashing means that containers of the current spec have failed repeatedly in the last minutes.
	Crashing bool `json:",omitempty"`
	// Last has no logs.
	Last Failure `json:",omitzero"`
	// LastSuccess is when a job last succeeded.
	LastSuccess time.Time `json:",omitzero"`
}

// Text describes the last day in one line.
func (s Summary) Text(now time.Time) string {
	count := fmt.Sprintf("%d failures in the last day, most recently", s.LastDay)
	if s.LastDay == 1 {
		count = "1 failure in the last day,"
	}
	return fmt.Sprintf("%s %s ago: %s", count, max(0, now.Sub(s.Last.At)).Round(time.Second), s.Last.Message)
}

// Query selects records. Empty fields select all.
type Query struct {
	// Service is a name or an ID, also of a service that was removed. Task is an ID.
	Service, Stack, Task string
	Limit                int
	Logs                 bool // include log lines
}

// History is the response to a Query.
type History struct {
	Failures []Failure // newest first
	// Services has a summary, by ID, for each existing service of the query that has failed. Task and Limit do not apply.
	Services map[string]Summary
}
