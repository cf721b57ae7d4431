package state

import (
	"iter"
)

// View is the state at one index. It is immutable and safe for concurrent use;
// the objects it returns must not be changed.
type View struct {
	tables tables
	index  uint64
	log    *eventLog // nil in drafts
	whole  *View     // nil unless the view is filtered
}

func newView(t tables, index uint64, log *eventLog) *View {
	return &View{tables: t, index: index, log: log}
}

// Index is the number of the last update that the view contains; 0 is the
// empty state.
func (v *View) Index() uint64 { return v.index }

func first[T any](seq iter.Seq[T]) (found T) {
	for o := range seq {
		return o
	}
	return found
}
