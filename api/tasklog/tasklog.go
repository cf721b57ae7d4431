// Package tasklog has the types of GET /shoal/v1/logs, which reads the logs of running and removed tasks in the
// order of time, and the format of its response.
package tasklog

import (
	"cmp"
	"strconv"
	"time"
)

// KeepLabel is a container label that keeps the logs of a task from being saved if it has another value than true.
const KeepLabel = "shoal.logs.keep"

// Source is the container that has written a line.
type Source struct {
	ID        string // unique in a response, and without spaces
	NodeID    string
	Node      string `json:",omitempty"`
	ServiceID string
	Service   string
	TaskID    string
	Slot      int    `json:",omitempty"` // 0 in a global service
	Revision  uint64 `json:",omitempty"` // of the service; 0: unknown
	Container string `json:",omitempty"` // the name of an init container or a sidecar
	// Details are the attributes that the log driver adds, as in "docker logs --details".
	Details string `json:",omitempty"`
	Owner
}

// Owner says who may read a log once its service is gone.
type Owner struct {
	Stack string `json:",omitempty"`
	// StackCreatedAt tells apart stacks that had the same name. It is zero for a stack that only has labels.
	StackCreatedAt time.Time `json:",omitzero"`
	// RunOfID and RunOf identify the service whose settings a task of "shoal run" has.
	RunOfID string `json:",omitempty"`
	RunOf   string `json:",omitempty"`
}

// Name returns SERVICE.SLOT, or SERVICE.NODE for a task without a slot.
func (s *Source) Name() string {
	if s.Slot == 0 {
		return s.Service + "." + cmp.Or(s.Node, s.NodeID)
	}
	return s.Service + "." + strconv.Itoa(s.Slot)
}

// Line is one line of a log.
type Line struct {
	Source *Source
	Time   time.Time
	Stderr bool
	// Text has no newline. It is valid until the next line is read.
	Text []byte
	// Partial means that no newline follows: the line is very long, or the container has not ended it.
	Partial bool
}

// Reason says why lines are missing.
type Reason string

// Reasons of a Gap.
const (
	// Unreadable means that lines exist but were not read, as from a node that is down.
	Unreadable Reason = "unreadable"
	// Expired lines were older than the node's log-retention.
	Expired Reason = "expired"
	// Evicted lines were removed to stay within log-max-size, or to free disk space.
	Evicted Reason = "evicted"
	// Rotated lines were removed by the engine while their container ran.
	Rotated Reason = "rotated"
	// NotSaved lines were deleted with their container.
	NotSaved Reason = "not-saved"
	// NoLog means that a service has a log driver that cannot be read. That is Unreadable unless a stack was asked for.
	NoLog Reason = "no-log"
	// Damaged lines are in a file that cannot be read to its end.
	Damaged Reason = "damaged"
)

// Gap says that a response may lack lines.
type Gap struct {
	Reason Reason
	NodeID string `json:",omitempty"`
	// Until is the time from which no lines are missing for this reason. It is zero if that is unknown.
	Until   time.Time `json:",omitzero"`
	Message string
}

// Describe returns the gap as a sentence without a period, with its time in a zone.
func (g Gap) Describe(zone *time.Location) string {
	if g.Until.IsZero() {
		return g.Message
	}
	from := g.Until.Add(time.Second - 1).In(zone)
	return "the log is complete only from " + from.Format(time.RFC3339) + ": " + g.Message
}
