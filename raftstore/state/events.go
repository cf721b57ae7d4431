package state

import (
	"slices"
	"sort"
	"sync"
	"time"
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

// keepEvents is the least number of events that a full log has: some minutes of a busy
// cluster. A reader that is further behind reads the whole state once.
const keepEvents = 1 << 16

// eventLog has the most recent events, and is complete for the indexes above start.
// It is safe for concurrent use.
type eventLog struct {
	mu     sync.RWMutex
	events []Event
	start  uint64
}

// Append adds events, whose indexes must not be lower than those in the log.
func (l *eventLog) Append(events []Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, events...)
	// Trimming at twice the size spreads the cost of copying.
	if len(l.events) > 2*keepEvents {
		l.start = l.events[len(l.events)-keepEvents-1].Index
		l.events = slices.Clone(l.events[l.after(l.start):])
	}
}

// Between returns the events with an index in (from, to], unless some were trimmed.
func (l *eventLog) Between(from, to uint64) ([]Event, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if from < l.start || from > to {
		return nil, false
	}
	return slices.Clone(l.events[l.after(from):l.after(to)]), true
}

// Start returns the highest index whose events were trimmed.
func (l *eventLog) Start() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.start
}

// after returns the position of the first event above index.
func (l *eventLog) after(index uint64) int {
	return sort.Search(len(l.events), func(i int) bool { return l.events[i].Index > index })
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
