package operation

import (
	"context"
	"slices"
	"sync"
	"time"

	"shoal/internal/backoff"
)

// maxTransfers limits the concurrent transfers of a node. Background operations have their
// own slots, so users never wait for them.
const maxTransfers = 2

// slot is one of a node's transfers, the right to snapshot a location, or the right to
// initialize a repository. Two snapshots of one volume would unpause each other's containers.
type slot struct {
	nodeID     string
	background bool
	backup     bool // scheduled backups take hours, and standby refreshes must not wait for them
	locationID string
	repository string
	spansNodes bool // two such snapshots could each hold the pause of one node, and wait for the other
}

type slots struct {
	mu    sync.Mutex
	taken map[slot]int
	freed chan struct{}
}

func newSlots() *slots { return &slots{taken: map[slot]int{}, freed: make(chan struct{})} }

// acquire takes all wanted slots at once.
func (s *slots) acquire(ctx context.Context, wanted []slot) error {
	full := func(w slot) bool { return s.taken[w] >= maxTransfers || w.nodeID == "" && s.taken[w] > 0 }
	s.mu.Lock()
	for slices.ContainsFunc(wanted, full) {
		freed := s.freed
		s.mu.Unlock()
		if err := backoff.Until(ctx, freed, time.Time{}); err != nil {
			return err
		}
		s.mu.Lock()
	}
	defer s.mu.Unlock()
	for _, w := range wanted {
		s.taken[w]++
	}
	return nil
}

func (s *slots) release(held []slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range held {
		if s.taken[w]--; s.taken[w] == 0 {
			delete(s.taken, w)
		}
	}
	close(s.freed)
	s.freed = make(chan struct{})
}
