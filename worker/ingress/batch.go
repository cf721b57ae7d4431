package ingress

import (
	"sync/atomic"

	"shoal/api/usage"
)

// batches tracks what has been stored of one process's requests.
type batches struct {
	isStoring atomic.Bool
	lastID    atomic.Pointer[string]
}

// stored returns the ID to acknowledge, or "".
func (b *batches) stored() string {
	if id := b.lastID.Load(); id != nil {
		return *id
	}
	return ""
}

// store works in the background, so that a slow disk does not delay routes. Meanwhile, the process repeats the batch.
func (s *Supervisor) store(b *batches, batch *usage.Batch) {
	// In this order, a batch that has just been stored fails one of the two checks.
	if batch == nil || b.isStoring.Load() || batch.ID == b.stored() {
		return
	}
	b.isStoring.Store(true)
	s.running.Go(func() {
		defer b.isStoring.Store(false)
		if s.cfg.Record != nil {
			s.cfg.Record(*batch)
		}
		b.lastID.Store(new(batch.ID))
	})
}
