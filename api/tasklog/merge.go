package tasklog

import (
	"container/heap"
	"iter"
	"slices"
	"time"
)

// Input is a log in the order of time.
type Input struct {
	// From is a time that no line precedes. The log is not opened until the merged one has come that far.
	From  time.Time
	Lines iter.Seq[Line]
}

// Merge yields the lines of all inputs in the order of time. It holds one line of each open input.
func Merge(inputs []Input) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		waiting := slices.Clone(inputs)
		slices.SortStableFunc(waiting, func(a, b Input) int { return a.From.Compare(b.From) })
		var open cursors
		defer func() {
			for _, c := range open {
				c.stop()
			}
		}()
		for len(waiting)+len(open) > 0 {
			isNextDue := len(waiting) > 0 && (len(open) == 0 || !waiting[0].From.After(open[0].line.Time))
			if isNextDue {
				open.add(waiting[0], len(inputs)-len(waiting))
				waiting = waiting[1:]
				continue
			}
			if !yield(open[0].line) {
				return
			}
			open.advance()
		}
	}
}

// cursor is an open input with its next line.
type cursor struct {
	line  Line
	order int // breaks ties
	next  func() (Line, bool)
	stop  func()
}

// cursors is a heap with the oldest line first.
type cursors []*cursor

func (h *cursors) add(in Input, order int) {
	next, stop := iter.Pull(in.Lines)
	if line, ok := next(); ok {
		heap.Push(h, &cursor{line: line, order: order, next: next, stop: stop})
	}
}

func (h *cursors) advance() {
	oldest := (*h)[0]
	line, ok := oldest.next()
	if !ok {
		heap.Pop(h)
		return
	}
	oldest.line = line
	heap.Fix(h, 0)
}

func (h *cursors) Len() int      { return len(*h) }
func (h *cursors) Swap(i, j int) { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }

func (h *cursors) Less(i, j int) bool {
	a := (*h)[i]
	b := (*h)[j]
	if a.line.Time.Equal(b.line.Time) {
		return a.order < b.order
	}
	return a.line.Time.Before(b.line.Time)
}

func (h *cursors) Push(item any) {
	if c, ok := item.(*cursor); ok {
		*h = append(*h, c)
	}
}

func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
