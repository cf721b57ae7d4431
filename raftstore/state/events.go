package state

import (
	"time"

	"shoal/raftstore/state/internal/changelog"
)

// Event is one object that an update changed. Old is nil for an object that
// was created, New for one that was deleted.
type Event struct {
	Index    uint64
	Old, New Object
	deleted  time.Time
}

// Object is what the event is about: New, or Old for a deletion.
func (e Event) Object() Object {
	if e.New != nil {
		return e.New
	}
	return e.Old
}

// At is when the object was written or deleted. Zero: it was deleted by a version of
// shoal that did not note when.
func (e Event) At() time.Time {
	if e.New == nil {
		return e.deleted
	}
	return e.New.meta().UpdatedAt
}

type eventLog = changelog.Log[Event]

func newEventLog(start uint64) *eventLog {
	return changelog.New(start, func(e Event) uint64 { return e.Index })
}

// Oldest is the index from which on Since still tells what changed.
func (v *View) Oldest() uint64 {
	if v.log == nil {
		return v.index
	}
	return v.log.Start()
}

// Since returns what changed after index up to this view, in order. It is not
// ok when that is no longer known (index lies too far back, was restored from
// a snapshot, or lies ahead): then look at everything.
func (v *View) Since(index uint64) (events []Event, ok bool) {
	if v.log == nil {
		return nil, false
	}
	return v.log.Between(index, v.index)
}
