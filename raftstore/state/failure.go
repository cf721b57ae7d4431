package state

import (
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/failure"
)

// The kinds of Failure and FailureCount, and the feature level that introduced them.
const (
	KindFailure      Kind = "failure"
	KindFailureCount Kind = "failurecount"
)

// Failure is a record of the failure history. It never changes.
type Failure struct {
	swarm.Meta
	Record failure.Failure
}

// Kind implements Object.
func (*Failure) Kind() Kind { return KindFailure }

// Key implements Object.
func (f *Failure) Key() string { return f.Record.ID }

func (f *Failure) meta() *swarm.Meta { return &f.Meta }

func failureKind() kindSpec[*Failure] {
	return kindSpec[*Failure]{lowDisk: allowCreate}
}

// Failures yields the records by ID.
func (v *View) Failures() iter.Seq[*Failure] { return tablePrefix(v.tables.failures, "") }

// FailureCount counts the failures of a service or the failed deploys of a stack, whether or not they have a record.
type FailureCount struct {
	// Subject is the ID of a service, or "stack:" and a name.
	Subject string
	swarm.Meta
	// Through is the index of the last change that was counted, so that a new leader counts nothing twice.
	Through uint64
	Totals  failure.Totals
	Hours   []FailureHour `json:",omitempty"` // of the last day, oldest first
	// Crashes are the last times at which containers of CrashedRevision failed, oldest first.
	Crashes         []time.Time     `json:",omitempty"`
	CrashedRevision uint64          `json:",omitempty"`
	Last            failure.Failure `json:",omitzero"`
	// Deploy is the last failed deploy, until another one succeeds.
	Deploy      failure.Failure `json:",omitzero"`
	LastSuccess time.Time       `json:",omitzero"` // of a job
	// LastOOM is the last kill for lack of memory.
	LastOOM failure.Failure `json:",omitzero"`
}

// StackSubject returns the Subject that counts the failed deploys of a stack.
func StackSubject(name string) string { return "stack:" + name }

// FailureHour is the number of failures in one hour.
type FailureHour struct {
	Start time.Time
	Count int
}

// InLastDay reports whether the hour overlaps the 24 hours before now.
func (h FailureHour) InLastDay(now time.Time) bool { return now.Sub(h.Start) < 25*time.Hour }

// Kind implements Object.
func (*FailureCount) Kind() Kind { return KindFailureCount }

// Key implements Object.
func (c *FailureCount) Key() string { return c.Subject }

func (c *FailureCount) meta() *swarm.Meta { return &c.Meta }

func failureCountKind() kindSpec[*FailureCount] {
	return kindSpec[*FailureCount]{lowDisk: allowCreate}
}

// FailureCount returns the counts of a subject, or nil.
func (v *View) FailureCount(subject string) *FailureCount {
	return tableGet(v.tables.failureCounts, subject)
}

// FailureCounts yields all counts by subject.
func (v *View) FailureCounts() iter.Seq[*FailureCount] {
	return tablePrefix(v.tables.failureCounts, "")
}
