package state

import (
	"reflect"
	"slices"
	"sort"
	"sync"
	"time"
)

// Event is one object that an update changed. Old is nil for an object that
// was created, New for one that was deleted. Both lack the data of secrets and
// configs, and the content of releases: read those from a view.
type Event struct {
	Index    uint64
	Old, New Object
	deleted  time.Time
	bytes    int // that the log retains for it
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

// Bounds of the event log. A reader that is further behind reads the whole state once.
const (
	// maxEvents are some minutes of a busy cluster.
	maxEvents = 1 << 17
	// baseEventBytes is the budget of an empty cluster.
	baseEventBytes = 16 << 20
	// eventBytesPerObject lets every task, node and service change at least once, so
	// that the log grows with the cost of reading the whole state.
	eventBytesPerObject = 2 << 10
)

// eventBudget returns how many bytes the events that led to a state may retain.
func (t *tables) eventBudget() int {
	objects := t.tasks.rows.Len() + t.nodes.rows.Len() + t.services.rows.Len()
	return baseEventBytes + objects*eventBytesPerObject
}

// forLog returns e as the log keeps it. New costs nothing, because it is either
// in the state or the Old of a later event.
func (e Event) forLog() Event {
	e.Old = withoutData(e.Old)
	e.New = withoutData(e.New)
	e.bytes = int(reflect.TypeFor[Event]().Size()) + referencedBytes(reflect.ValueOf(e.Old))
	return e
}

// withoutData returns o without the data that must not outlive its deletion.
// The content of a release includes its rendered secrets.
func withoutData(o Object) Object {
	switch o := o.(type) {
	case *Secret:
		stripped := *o
		stripped.Spec.Data = nil
		return &stripped
	case *Config:
		stripped := *o
		stripped.Spec.Data = nil
		return &stripped
	case *ReleaseContent:
		return &ReleaseContent{Meta: o.Meta, Release: o.Release, Number: o.Number}
	}
	return o
}

// eventLog has the most recent events, and is complete for the indexes above start.
// It is safe for concurrent use.
type eventLog struct {
	mu     sync.RWMutex
	events []Event
	bytes  int // of events
	start  uint64
}

// Append adds the events of one entry, whose indexes must be higher than those in the
// log, and drops the oldest updates that exceed the bounds. The entry itself always
// stays, so that a reader that keeps up misses nothing.
func (l *eventLog) Append(events []Event, maxBytes int) {
	if len(events) == 0 {
		return
	}
	added := 0
	for i := range events {
		events[i] = events[i].forLog()
		added += events[i].bytes
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, events...)
	l.bytes += added
	for len(l.events) > len(events) {
		if len(l.events) <= maxEvents && l.bytes <= maxBytes {
			return
		}
		l.dropOldestUpdate()
	}
}

func (l *eventLog) dropOldestUpdate() {
	l.start = l.events[0].Index
	dropped := l.events[:l.after(l.start)]
	for _, e := range dropped {
		l.bytes -= e.bytes
	}
	clear(dropped) // the array would keep their objects alive
	l.events = l.events[len(dropped):]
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

// Through returns all events up to an index, and the index that they follow.
func (l *eventLog) Through(to uint64) (events []Event, from uint64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return slices.Clone(l.events[:l.after(to)]), min(l.start, to)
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

// KeptEvents returns all known events up to this view, and the index that they
// follow. Unlike Since(Oldest()), it cannot fail when the log is trimmed meanwhile.
func (v *View) KeptEvents() (events []Event, from uint64) {
	if v.log == nil {
		return nil, v.index
	}
	return v.log.Through(v.index)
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
