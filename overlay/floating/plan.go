package floating

import "time"

// The election counts ticks, not time, so that a node that was suspended listens before it acts.
const (
	tick = 250 * time.Millisecond
	// lifetimeSeconds covers a restart of the daemon, during which the kernel responds to probes.
	lifetimeSeconds = 10

	announceTicks = 2
	renewTicks    = 8
	silentTicks   = 6  // before the first probe
	probeTicks    = 3  // probes without a response before a takeover
	foreignTicks  = 60 // without an announcement; longer than the lifetime
)

// mac is a hardware address in bytes. The lowest wins a tie.
type mac string

type kind int

const (
	none         kind = iota
	probe             // asks whether the address is in use; from its holder, says that it is free
	announcement      // gratuitous ARP
	inUse             // any other packet from the address, such as a kernel's response to a probe
)

type message struct {
	kind kind
	from mac
}

// view is what a node observes in one tick.
type view struct {
	self     mac
	eligible bool
	assigned bool // the kernel has the address
	received []message
}

// action is what it does then.
type action struct {
	hold, renew bool
	send        kind
}

// election is what it remembers. The numbers are ticks.
type election struct {
	holder                    mac // the last other host that used the address
	held, silent, unannounced int
	foreign                   bool // holder takes no part in the election
}

func (e election) next(v view) (election, action) {
	e.silent, e.unannounced = e.silent+1, e.unannounced+1
	outranked := false
	for _, m := range v.received {
		e = e.receive(m, v.self)
		outranked = outranked || m.kind == announcement && m.from < v.self
	}
	switch {
	case v.assigned && outranked:
		return election{holder: e.holder}, action{}
	case v.assigned && !v.eligible:
		return election{}, action{send: probe}
	case !v.eligible:
		return election{}, action{}
	case v.assigned || e.silent > silentTicks+probeTicks:
		a := action{hold: true, renew: e.held%renewTicks == 0}
		if e.held%announceTicks == 0 {
			a.send = announcement
		}
		return election{held: e.held + 1}, a
	}
	e.held = 0
	if e.silent > silentTicks {
		return e, action{send: probe}
	}
	return e, action{}
}

func (e election) receive(m message, self mac) election {
	switch {
	case m.from == self:
	case m.kind == announcement:
		e.holder, e.silent, e.unannounced, e.foreign = m.from, 0, 0, false
	case m.kind == inUse:
		e.holder, e.silent, e.foreign = m.from, 0, e.unannounced > foreignTicks
	case m.from == e.holder:
		e.holder, e.silent = "", silentTicks+1
	case m.from < self:
		e.silent = min(e.silent, silentTicks-probeTicks) // lets the other candidate finish
	}
	return e
}
