package peerpath

import (
	"net/netip"
	"time"
)

const (
	// fullSizePeriod is how often a path that has carried a full-size packet is tested again.
	fullSizePeriod = 30 * time.Second
	// fullSizeMisses is how many small probes must return in a row without the full-size one that was sent before each.
	fullSizeMisses = 5
)

// fullSize finds a path that drops large packets without telling the sender, as some DSL and mobile links do.
type fullSize struct {
	bytes     int // of the IP packet; 0: the address is not tested
	passedAt  time.Time
	isPending bool
	misses    int
}

func (f *fullSize) isDue(now time.Time) bool {
	return f.bytes > 0 && now.Sub(f.passedAt) >= fullSizePeriod
}

func (f *fullSize) hasPassed() bool { return f.bytes == 0 || !f.passedAt.IsZero() && f.misses == 0 }

func (f *fullSize) isDropped() bool { return f.misses >= fullSizeMisses }

// RetestFullSize makes a full-size probe due on every path.
func (t *Tracker) RetestFullSize() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.evidence {
		e.fullSize.passedAt = time.Time{}
	}
}

// FullSizeProbe returns the size of the IP packet to send before a probe of addr, or 0 if none is due.
func (t *Tracker) FullSizeProbe(addr netip.Addr, now time.Time) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.evidence[addr]
	if e == nil || !t.isHeard(addr, now) || !e.fullSize.isDue(now) {
		return 0
	}
	e.fullSize.isPending = true
	return e.fullSize.bytes
}

// Replied records an echo reply.
func (t *Tracker) Replied(from netip.Addr, isFullSize bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.evidence[from]
	switch {
	case e == nil:
		return
	case isFullSize:
		e.fullSize.passedAt = now
		e.fullSize.misses = 0
	case e.fullSize.isPending:
		e.fullSize.misses++
	}
	e.fullSize.isPending = false
	e.repliedAt = now
}
