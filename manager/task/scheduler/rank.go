package scheduler

import (
	"cmp"
	"container/heap"
	"crypto/sha256"
	"encoding/binary"

	"github.com/google/btree"
)

// rank has the nodes in order: those with fewer tasks first, and those with as many
// around a ring. Each service starts at another point of the ring, so that equal
// nodes take turns. The best node for a task is found by looking at it and not at
// all nodes.
type rank struct {
	seats *btree.BTreeG[seat]
	moved []*nodeInfo // whose seat may be another one
	// changes grows with every change of a node or its tasks.
	changes uint64
}

// seat is the place of a node in the order.
type seat struct {
	tasks int
	point uint64
	id    string
	after bool // a place right after this node
	info  *nodeInfo
}

func newRank() *rank {
	return &rank{seats: btree.NewG(16, func(a, b seat) bool {
		if order := cmp.Or(cmp.Compare(a.tasks, b.tasks), cmp.Compare(a.point, b.point), cmp.Compare(a.id, b.id)); order != 0 {
			return order < 0
		}
		return !a.after && b.after
	})}
}

// pointOf is where something is on the ring. A service goes by its name, so that a
// plan can be told before it has its id.
func pointOf(name string) uint64 {
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint64(sum[:])
}

// move notes that a node may have another seat.
func (r *rank) move(n *nodeInfo) {
	if r == nil {
		return
	}
	if r.changes++; !n.moved {
		n.moved = true
		r.moved = append(r.moved, n)
	}
}

// settle gives the nodes that have moved their seats.
func (r *rank) settle() {
	for _, n := range r.moved {
		n.moved = false
		if n.seat.info != nil {
			r.seats.Delete(n.seat)
		}
		n.seat = seat{}
		if n.node != nil {
			n.seat = seat{tasks: n.tasks, point: n.point, id: n.node.ID, info: n}
			r.seats.ReplaceOrInsert(n.seat)
		}
	}
	r.moved = r.moved[:0]
}

// walk goes through the nodes of a rank, as it was settled, from the best on.
type walk struct {
	rank  *rank
	start uint64 // on the ring
	tasks int    // that the nodes have which it is at
	at    seat   // where to look on
	round bool   // the end of the ring has been passed: up to start now
}

func (r *rank) walk(start uint64) walk { return walk{rank: r, start: start, tasks: -1, round: true} }

// next returns the next node, nil after the last one.
func (w *walk) next() *nodeInfo {
	for {
		found, ok := seat{}, false
		w.rank.seats.AscendGreaterOrEqual(w.at, func(s seat) bool {
			found, ok = s, true
			return false
		})
		switch same := ok && found.tasks == w.tasks; {
		case same && (!w.round || found.point < w.start):
			w.at, w.at.after = found, true
			return found.info
		case !w.round:
			w.at, w.round = seat{tasks: w.tasks}, true
		case same: // start is reached
			w.at = seat{tasks: w.tasks + 1}
		case !ok:
			return nil
		default:
			w.tasks, w.at, w.round = found.tasks, seat{tasks: found.tasks, point: w.start}, false
		}
	}
}

// queue hands out the nodes that can take a task of a group.
type queue interface {
	// take returns the best node, nil if none can take a task.
	take() *candidate
	// placed is told that the node taken last has got a task, and whether it can
	// take another one.
	placed(c *candidate, again bool)
}

// line is a queue that looks at no more nodes than it has to. In the order of
// rank, the first that can take a task is the best one, unless it has a task of the
// service, fails it or has a taint: such nodes come after all others.
type line struct {
	ahead bool // there may be a node that has not been looked at
	walk  walk
	look  func(*nodeInfo) *candidate // nil: it cannot take a task
	rest  leaf                       // a heap once nothing is ahead
}

func (l *line) take() *candidate {
	for l.ahead {
		info := l.walk.next()
		if info == nil {
			l.ahead = false
			heap.Init(&l.rest)
			break
		}
		c := l.look(info)
		switch {
		case c == nil:
		case c.failing || c.score < 0 || c.byService[l.rest.serviceID] > 0:
			l.rest.Push(c)
		default:
			return c
		}
	}
	if l.rest.Len() == 0 {
		return nil
	}
	return heap.Pop(&l.rest).(*candidate)
}

func (l *line) placed(c *candidate, again bool) {
	switch {
	case !again:
	case l.ahead:
		l.rest.Push(c)
	default:
		heap.Push(&l.rest, c)
	}
}
