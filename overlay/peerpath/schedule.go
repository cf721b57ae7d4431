package peerpath

import (
	"net/netip"
	"time"
)

// Probes returns the addresses to ping in this tick.
//
// One exchange confirms a path to both of its ends, so one end probes after half of the silence limit,
// and the other only if that probe has not come. Without a reply, both then repeat their probes.
func (t *Tracker) Probes(now time.Time) (due []netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.restIdlePaths(now)
	for range t.targets {
		t.nextTarget = (t.nextTarget + 1) % len(t.targets)
		addr := t.targets[t.nextTarget]
		if e := t.evidence[addr]; !e.restedAt.Equal(now) && t.isDue(e, now) {
			e.probedAt = now
			e.unanswered++
			due = append(due, addr)
		}
		if len(due) == maxProbesPerTick {
			break
		}
	}
	return due
}

func (t *Tracker) isDue(e *evidence, now time.Time) bool {
	const margin = Tick / 2 // ticks are not exactly apart
	round := t.round()
	sinceProbe := now.Add(margin).Sub(e.probedAt)
	patience := t.silenceLimit() / 2
	if e.waitsLonger {
		patience += round / 2
	}
	sinceProof := min(now.Sub(e.repliedAt), now.Sub(e.relievedAt))
	needsProof := sinceProof >= patience-margin && sinceProbe >= round/2
	needsFullSize := e.fullSize.isDue(now) && sinceProbe >= round
	return needsProof || needsFullSize
}

// Asked records a peer's probe. confirms means that the peer hears this node.
func (t *Tracker) Asked(from netip.Addr, confirms bool, now time.Time) {
	t.Heard(from, confirms, now)
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.evidence[from]
	if e == nil {
		return
	}
	// A peer that probes more often gets no replies, perhaps because this host ignores pings.
	// It depends on the probes of this node.
	isSatisfied := now.Sub(e.askedAt) >= t.silenceLimit()/2-Tick/2
	if !isSatisfied {
		e.watchUntil(now.Add(t.silenceLimit()))
	}
	e.relievedAt = time.Time{}
	if confirms && isSatisfied {
		e.relievedAt = now
	}
	e.askedAt = now
}
