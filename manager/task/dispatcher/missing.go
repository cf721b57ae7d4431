package dispatcher

import "time"

// Missing reports whether this manager leads, and has had no heartbeat of a node since then.
func (d *Dispatcher) Missing(nodeID string) bool {
	l := d.ledger()
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.words[nodeID].at.IsZero()
}

// Silence returns for how long this leader has had no heartbeat of a node, or 0 if it does not lead.
func (d *Dispatcher) Silence(nodeID string) time.Duration {
	l := d.ledger()
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return min(time.Since(l.since), time.Since(l.words[nodeID].at))
}

// Found starts the grace period of a missing node again, once in a term. The node has responded to a call, and may have
// learned only from that where the managers are.
func (d *Dispatcher) Found(nodeID string) {
	l := d.ledger()
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, wasFound := l.found[nodeID]; !wasFound && l.words[nodeID].at.IsZero() {
		l.found[nodeID] = time.Now()
	}
}

// ledger returns nil unless this manager leads.
func (d *Dispatcher) ledger() *ledger {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.term == nil {
		return nil
	}
	return d.term.ledger
}
