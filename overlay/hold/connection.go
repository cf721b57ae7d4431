package hold

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"shoal/internal/host/hostinfo"
)

// connectionKey is the same for a packet and its retransmissions.
type connectionKey struct {
	queue Queue
	flow  flow
}

// connection is a held connection with its latest packet.
type connection struct {
	packet
	serviceID string // empty if the packet arrived while the targets were changing
	since     time.Time
}

func (p packet) waitsForTask() bool { return p.queue == QueueVIP || p.queue == QueuePort }

// serviceOf returns the service that a packet is for, or "" if it has no target.
func (t Targets) serviceOf(p packet) string {
	switch p.queue {
	case QueueVIP:
		return t.VIPs[p.flow.to.Addr()]
	case QueuePort:
		return t.Ports[p.flow.port()]
	default:
		return t.Starting[p.flow.to.Addr()].ServiceID
	}
}

// admit holds a packet or lets it pass. A packet that passes without a backend
// or a listener is refused as usual.
func (h *Holder) admit(p packet, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	key, serviceID := connectionKey{p.queue, p.flow}, h.targets.serviceOf(p)
	if c := h.held[key]; c != nil {
		// Keep the newer packet: the kernel may have discarded the older one.
		h.decide(c.packet, drop)
		c.packet = p
		return
	}
	switch {
	case p.flow == flow{}, !p.waitsForTask() && h.listenerState(p.flow, now) != notListening:
		h.decide(p, accept)
	case h.counts[serviceID] >= MaxHeld:
		h.metrics.dropped.WithLabelValues(stageOf(p), reasonLimit).Inc()
		h.decide(p, accept)
	default:
		h.held[key] = &connection{p, serviceID, now}
		h.metrics.held.WithLabelValues(stageOf(p)).Inc()
		h.counts[serviceID]++
		// Otherwise the next poll finds it, which keeps a burst from causing a review per packet.
		if h.counts[serviceID] == 1 {
			h.notify()
		}
	}
}

// review releases the connections whose wait is over, oldest first. It returns
// the services to start waking, and whether any connection is still held.
func (h *Holder) review(now time.Time) (toWake []string, waiting bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	byAge := func(a, b *connection) int { return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.id, b.id)) }
	for _, c := range slices.SortedFunc(maps.Values(h.held), byAge) {
		if !c.waitsForTask() {
			h.reviewStarting(c, now)
		} else if h.reviewSleeping(c, now) && !h.waking[c.serviceID] && h.cfg.Wake != nil {
			h.waking[c.serviceID] = true
			toWake = append(toWake, c.serviceID)
		}
	}
	return toWake, len(h.held) > 0
}

// reviewSleeping reports whether the connection still waits for a task.
func (h *Holder) reviewSleeping(c *connection, now time.Time) bool {
	switch serviceID := h.targets.serviceOf(c.packet); {
	case now.Sub(c.since) >= Timeout:
		h.release(c, accept, reasonTimeout)
	case serviceID != c.serviceID:
		h.release(c, repeat, "")
	case serviceID != "":
		return true
	case now.Sub(c.since) >= pollPeriod:
		// It was queued just before its service woke. Releasing it at once would
		// spin if the rule is in fact newer than the targets.
		h.release(c, repeat, "")
	}
	return false
}

func (h *Holder) reviewStarting(c *connection, now time.Time) {
	switch h.listenerState(c.flow, now) {
	case listening:
		h.release(c, accept, "")
	case exited:
		h.release(c, accept, reasonExited)
	case expired:
		h.release(c, accept, reasonTimeout)
	case notListening:
	}
}

// release ends a connection's wait. dropReason is empty if it is served.
func (h *Holder) release(c *connection, v verdict, dropReason string) {
	delete(h.held, connectionKey{c.queue, c.flow})
	if h.counts[c.serviceID]--; h.counts[c.serviceID] == 0 {
		delete(h.counts, c.serviceID)
	}
	stage := stageOf(c.packet)
	h.metrics.held.WithLabelValues(stage).Dec()
	switch {
	case dropReason != "":
		h.metrics.dropped.WithLabelValues(stage, dropReason).Inc()
	case c.serviceID != "":
		h.metrics.served.WithLabelValues(stage).Inc()
	}
	h.decide(c.packet, v)
}

func (h *Holder) decide(p packet, v verdict) {
	if err := h.queues.decide(p, v); err != nil {
		h.cfg.Log.Debug("failed to release queued packet", "error", err)
	}
}

type listenerState int

const (
	notListening listenerState = iota
	listening
	exited
	expired
)

type socketKey struct {
	pid      int
	protocol string
}

// scan is a task's listening sockets at one time.
type scan struct {
	at      time.Time
	sockets []hostinfo.Socket
	err     error
}

// accepts ignores the address family, so that an IPv6 client of an IPv4 server is
// refused at once and can fall back. Loopback sockets include the engine's resolver.
func (s scan) accepts(port uint16) bool {
	return slices.ContainsFunc(s.sockets, func(l hostinfo.Socket) bool { return l.Addr.Port() == port && !l.Addr.Addr().IsLoopback() })
}

// listenerState looks for a flow's listener, at most once per task and pollPeriod.
func (h *Holder) listenerState(f flow, now time.Time) listenerState {
	task := h.targets.Starting[f.to.Addr()]
	if !now.Before(task.Until) {
		return expired
	}
	key := socketKey{task.PID, f.protocol}
	s := h.sockets[key]
	if !s.accepts(f.to.Port()) && now.Sub(s.at) >= pollPeriod {
		s.at = now
		s.sockets, s.err = h.list(task.PID, f.protocol)
		h.sockets[key] = s
	}
	switch {
	case s.err != nil:
		return exited
	case s.accepts(f.to.Port()):
		return listening
	}
	return notListening
}
