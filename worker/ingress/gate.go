package ingress

import (
	"sync"
	"time"
)

// gate delays acknowledgments until the processes have the state that they refer to.
type gate struct {
	applied func(index uint64)

	mu           sync.Mutex
	newest, sent uint64 // generations of the state
	open         bool   // a process is too slow to wait for
	pending      []acknowledgment
}

type acknowledgment struct{ index, generation uint64 }

// next returns the generation of a new state.
func (g *gate) next() (generation uint64) {
	g.change(func() {
		g.newest++
		generation = g.newest
	})
	return generation
}

func (g *gate) done(generation uint64) { g.change(func() { g.sent = generation }) }

func (g *gate) acknowledge(index uint64) {
	g.change(func() { g.pending = append(g.pending, acknowledgment{index, g.newest}) })
}

// openAfter lets all acknowledgments pass from d on, until end is called.
func (g *gate) openAfter(d time.Duration) (end func()) {
	ended := false
	timer := time.AfterFunc(d, func() { g.change(func() { g.open = g.open || !ended }) })
	return func() {
		timer.Stop()
		g.change(func() { g.open, ended = false, true })
	}
}

func (g *gate) change(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
	for len(g.pending) > 0 && (g.open || g.pending[0].generation <= g.sent) {
		g.applied(g.pending[0].index)
		g.pending = g.pending[1:]
	}
}
