// Package changelog keeps the most recent events of a store, ordered by their index.
package changelog

import (
	"slices"
	"sort"
	"sync"
)

// keep is the least number of events that a full log has: some minutes of a busy
// cluster. A reader that is further behind reads the whole state once.
const keep = 1 << 16

// Log is complete for the indexes above Start. It is safe for concurrent use.
type Log[E any] struct {
	indexOf func(E) uint64

	mu     sync.RWMutex
	events []E
	start  uint64
}

// New returns an empty log for the events after start.
func New[E any](start uint64, indexOf func(E) uint64) *Log[E] {
	return &Log[E]{indexOf: indexOf, start: start}
}

// Append adds events, whose indexes must not be lower than those in the log.
func (l *Log[E]) Append(events []E) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, events...)
	// Trimming at twice the size spreads the cost of copying.
	if len(l.events) > 2*keep {
		l.start = l.indexOf(l.events[len(l.events)-keep-1])
		l.events = slices.Clone(l.events[l.after(l.start):])
	}
}

// Between returns the events with an index in (from, to], unless some were trimmed.
func (l *Log[E]) Between(from, to uint64) ([]E, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if from < l.start || from > to {
		return nil, false
	}
	return slices.Clone(l.events[l.after(from):l.after(to)]), true
}

// Start returns the highest index whose events were trimmed.
func (l *Log[E]) Start() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.start
}

// after returns the position of the first event above index.
func (l *Log[E]) after(index uint64) int {
	return sort.Search(len(l.events), func(i int) bool { return l.indexOf(l.events[i]) > index })
}
